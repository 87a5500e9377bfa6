---
# One machine with node and agent. Blobs, caches and VM directories are on XFS in a file.
assetmanagerd:
  hosts:
    solo: {ansible_host: 10.0.0.6}
assetmanagerd_agent:
  hosts:
    solo:
all:
  vars:
    assetmanagerd_cluster_id: first
    assetmanagerd_package_file: files/assetmanagerd.deb
    assetmanagerd_tls_mode: managed
    assetmanagerd_xfs_size: 100G
    assetmanagerd_metrics_address: "{{ ansible_host }}"
    assetmanagerd_config:
      LOCAL_STORAGE_PATH: /srv/assetmanagerd/blobs
    assetmanagerd_agent_config:
      MAX_CACHE_SIZE: 30GiB  # the rest is for blobs and VMs
