---
# What the examples need on hosts that are containers on one small machine.
all:
  vars:
    ansible_user: deploy
    ansible_python_interpreter: /usr/bin/python3
    assetmanagerd_require_clock_sync: false
    assetmanagerd_min_free_bytes: 1073741824
    assetmanagerd_ready_timeout: 900
    # These nodes are replaced before early compilation pays.
    frugal_java: >-
      -XX:TieredStopAtLevel=1 -XX:-BytecodeVerificationRemote -XX:-UseTransparentHugePages
      -XX:Tier3InvocationThreshold=400 -XX:Tier3MinInvocationThreshold=200 -XX:Tier3CompileThreshold=4000
    assetmanagerd_java_options: "{{ frugal_java }}"
    assetmanagerd_agent_java_options: -XX:TieredStopAtLevel=1
# Their share is no NFS.
sharing:
  hosts:
    n[1:5]:
  vars:
    assetmanagerd_config:
      LOCAL_STORAGE_PATH: /mnt/vm-assets
      BACKUP_LOCATION: file:///mnt/backups
      OTEL_ENABLED: false
