---
# All that a platform needs for its first VM: three nodes on S3, two VM hosts, certificates and backups.
assetmanagerd:
  hosts:
    n1: {ansible_host: 10.0.0.1}
    n2: {ansible_host: 10.0.0.2}
    n3: {ansible_host: 10.0.0.3}
assetmanagerd_agent:
  hosts:
    vm1: {ansible_host: 10.0.0.5}
    vm2: {ansible_host: 10.0.0.6}
all:
  vars:
    assetmanagerd_cluster_id: prod
    assetmanagerd_package_file: files/assetmanagerd.deb
    assetmanagerd_tls_mode: managed
    assetmanagerd_s3_access_key_id: "{{ lookup('env', 'AWS_ACCESS_KEY_ID') or undef('AWS_ACCESS_KEY_ID is not set') }}"
    assetmanagerd_s3_secret_access_key: "{{ lookup('env', 'AWS_SECRET_ACCESS_KEY') or undef('AWS_SECRET_ACCESS_KEY is not set') }}"
    assetmanagerd_extra_packages: [busybox-static]  # for the init of container images
    assetmanagerd_allow_snapshots: true
    assetmanagerd_agent_orchestrator_group: orchestrator  # only its users get VMs
    assetmanagerd_metrics_address: "{{ ansible_host }}"
    assetmanagerd_config:
      STORAGE_BACKEND: s3
      S3_BUCKET: my-vm-assets
      S3_REGION: eu-central-1
      BACKUP_LOCATION: s3://my-backups/prod
      CONFINE_VMS: true
      # PREPARE_OWNER: "UID:GID"  # only if a jailer runs your VMMs as this user; not for metald
      PULL_HOSTS: registry.example.com
