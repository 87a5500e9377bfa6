---
# What each variable means: meta/argument_specs.yml, or "ansible-doc -t role assetmanagerd.cluster.assetmanagerd_agent".

assetmanagerd_agent_host_id: "{{ inventory_hostname }}{{ '-agent' if assetmanagerd_agent__is_node else '' }}"
assetmanagerd_agent_port: 8093
assetmanagerd_agent_peer_port: 8094
assetmanagerd_agent_health_port: 9468
assetmanagerd_agent_access_policy: "{{ assetmanagerd_access_policy }}"
assetmanagerd_agent_config: {}
assetmanagerd_agent_java_options: ""
assetmanagerd_agent_client_dir: /etc/unkey/assetmanagerd
assetmanagerd_agent_client_group: root
assetmanagerd_agent_orchestrator_group: ""
assetmanagerd_agent_drain_timeout: 10m
assetmanagerd_agent_trial: true
