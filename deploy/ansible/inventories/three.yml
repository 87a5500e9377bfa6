---
# Agents on two VM hosts, one of which is also among the three nodes; blobs on NFS, certificates in files.
all:
  children:
    assetmanagerd_agent:
      hosts:
        vm1: {ansible_host: 10.0.0.5}
        n1:
    assetmanagerd:
      hosts:
        n1: {ansible_host: 10.0.0.1}
        n2: {ansible_host: 10.0.0.2}
        n3: {ansible_host: 10.0.0.3}
  vars:
    assetmanagerd_cluster_id: prod
    assetmanagerd_package_file: files/assetmanagerd.deb
    assetmanagerd_tls_mode: file
    assetmanagerd_tls_peer_names: ["*.nodes.example"]
    # metald presents no certificate in this mode, and builderd may not: see "TLS" in docs/operations/metald.md.
    assetmanagerd_agent_config:
      ALLOW_ANONYMOUS: true
    assetmanagerd_access_policy:
      - "*.agents.example=host"
      - "anonymous=consumer"
      - "builderd.example=producer"
      - "*.people.example=operator"
    assetmanagerd_config:
      STORAGE_BACKEND: nfs
      NFS_PATH: /mnt/vm-assets
      BACKUP_LOCATION: file:///mnt/backups
