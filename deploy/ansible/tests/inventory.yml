---
# What the test adds to the example inventories/three.yml: a listener, proxies, a store that is no NFS, and nothing from the network.
all:
  vars:
    ansible_user: root
    ansible_python_interpreter: /usr/bin/python3
  children:
    assetmanagerd_proxy:
      children:
        assetmanagerd:
    assetmanagerd_agent:
      vars:
        assetmanagerd_agent_config:
          ALLOW_ANONYMOUS: true
          OTEL_ENABLED: false
    assetmanagerd:
      children:
        assetmanagerd_listeners:
          hosts:
            n4: {ansible_host: 10.0.0.4}
      vars:
        assetmanagerd_require_clock_sync: false
        assetmanagerd_min_free_bytes: 1073741824
        assetmanagerd_config:
          STORAGE_BACKEND: local
          LOCAL_STORAGE_PATH: /srv/assetmanagerd/blobs
          BACKUP_LOCATION: file:///mnt/backups
          DEFAULT_KERNEL: none
          BUILDERD_ENABLED: false
          OTEL_ENABLED: false
