---
# What each variable means: meta/argument_specs.yml, or "ansible-doc -t role assetmanagerd.cluster.assetmanagerd".

assetmanagerd_group: assetmanagerd
assetmanagerd_listeners_group: assetmanagerd_listeners

assetmanagerd_cluster_id: ""
assetmanagerd_node_id: "{{ inventory_hostname }}"
assetmanagerd_address: "{{ ansible_host | default(inventory_hostname) }}"
assetmanagerd_api_port: 8083
assetmanagerd_raft_port: 8084
assetmanagerd_health_port: 9467
assetmanagerd_metrics_address: ""

assetmanagerd_package_file: ""
assetmanagerd_package_version: ""
assetmanagerd_extra_packages: []

assetmanagerd_data_dir: /var/lib/assetmanagerd
assetmanagerd_files_dir: /srv/assetmanagerd
assetmanagerd_xfs_device: ""
assetmanagerd_xfs_size: ""
assetmanagerd_xfs_file: /var/lib/assetmanagerd-files.xfs
assetmanagerd_config: {}
assetmanagerd_next_store: {}
assetmanagerd_java_options: ""

assetmanagerd_tls_mode: spiffe
assetmanagerd_tls_source: "{{ inventory_dir }}/tls"
assetmanagerd_tls_peer_names: []
assetmanagerd_access_policy: []
assetmanagerd_builderd_group: assetmanagerd_builderd
assetmanagerd_builderd_agent_names: []
assetmanagerd_tokens: {}
assetmanagerd_spiffe_socket: /var/lib/spire/agent/agent.sock
assetmanagerd_allow_snapshots: false

assetmanagerd_authority_dir: "{{ hostvars[groups[assetmanagerd_group][0]].inventory_dir }}/authority/{{ assetmanagerd_cluster_id }}"
assetmanagerd_certificate_days: 365
assetmanagerd_revoke_replaced: false
assetmanagerd_renew_days: "{{ assetmanagerd_certificate_days | int // 3 }}"
assetmanagerd_contexts_file: >-
  {{ lookup('ansible.builtin.env', 'ASSETMANAGERD_CONTEXTS_FILE')
     or (lookup('ansible.builtin.env', 'XDG_CONFIG_HOME') or '~/.config') ~ '/assetmanagerd/contexts.yaml' }}

assetmanagerd_s3_access_key_id: ""
assetmanagerd_s3_secret_access_key: ""

assetmanagerd_min_free_bytes: 10737418240
assetmanagerd_require_clock_sync: true
assetmanagerd_allow_copies: false
assetmanagerd_allow_old_agents: false
assetmanagerd_check_data: true
assetmanagerd_check_store: true
assetmanagerd_ready_timeout: 300

# For the playbooks "backup", "restore" and "replace_host".
assetmanagerd_backup_to: ""
assetmanagerd_restore_from: ""
assetmanagerd_restore_without_backup: false
assetmanagerd_restore_options: --check-blobs
assetmanagerd_restore_over_living: false
assetmanagerd_replaced_node: "{{ assetmanagerd_node_id }}"
assetmanagerd_user_ids: "893:893"
