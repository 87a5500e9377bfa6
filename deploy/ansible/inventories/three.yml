---
# Three hosts, blobs on NFS, certificates in files. Client hosts get the proxy, too.
all:
  children:
    assetmanagerd:
      hosts:
        n1: {ansible_host: 10.0.0.1}
        n2: {ansible_host: 10.0.0.2}
        n3: {ansible_host: 10.0.0.3}
    assetmanagerd_proxy:
      children:
        assetmanagerd:
  vars:
    assetmanagerd_cluster_id: prod
    assetmanagerd_package_file: files/assetmanagerd.deb
    assetmanagerd_tls_mode: file
    assetmanagerd_tls_peer_names: ["*.nodes.example"]
    # For callers with certificates. metald and builderd may present none: see "TLS" in docs/operations/metald.md.
    assetmanagerd_access_policy:
      - "metald.example=consumer"
      - "builderd.example=producer"
      - "*.people.example=operator"
    assetmanagerd_config:
      STORAGE_BACKEND: nfs
      NFS_PATH: /mnt/vm-assets
      BACKUP_LOCATION: file:///mnt/backups
