---
argument_specs:
  main:
    short_description: The agent of assetmanagerd on a VM host
    description:
      - Installs the package unless the host is a node, configures the agent, starts it, and waits until the cluster accepts it.
      - It restarts a running agent only for a new port. The playbook C(upgrade) does so for all other changes.
      - >-
        The cluster's id, the package, TLS, C(assetmanagerd_address) and C(assetmanagerd_files_dir) are variables of the role
        C(assetmanagerd). Set them for both groups.
    options:
      assetmanagerd_agent_host_id:
        description:
          - Id of the agent. No node may have it. The default is the host's name in the inventory, with C(-agent) added if the host is a node.
          - With certificates in files, C(assetmanagerd_tls_source) has C(ID.crt) and C(ID.key).
        type: str
      assetmanagerd_agent_port:
        description: Port on 127.0.0.1 that metald connects to.
        type: int
        default: 8093
      assetmanagerd_agent_peer_port:
        description: Port on which other agents read images from this one. With 0, it serves none.
        type: int
        default: 8094
      assetmanagerd_agent_health_port:
        description: Port of metrics and health, on loopback.
        type: int
        default: 9468
      assetmanagerd_agent_access_policy:
        description: Roles of the agent's callers, including other agents. The default is C(assetmanagerd_access_policy).
        type: list
        elements: str
      assetmanagerd_agent_config:
        description:
          - Further options by their names without C(UNKEY_ASSETMANAGERD_), such as C(OFFLINE_STARTS).
          - The options of C(assetmanagerd_config) that begin with C(PREPARE_), C(SIGNATURE_), C(ACCESS_) or C(ALLOW_) apply too, like C(CONFINE_VMS).
          - The agent cannot see C(/etc/assetmanagerd). Put the files that options name into C(/etc/assetmanagerd-agent).
        type: dict
        default: {}
      assetmanagerd_agent_java_options:
        description: Options of the JVM, such as C(-Xmx384m).
        type: str
        default: ""
      assetmanagerd_agent_client_dir:
        description: With managed certificates, gets C(ca.crt), C(client.crt) and C(client.key) for metald or another consumer.
        type: path
        default: /etc/unkey/assetmanagerd
      assetmanagerd_agent_client_group:
        description: The group that may read that key when it is next issued.
        type: str
        default: root
      assetmanagerd_agent_orchestrator_group:
        description:
          - A group of users on the host. If set, only it may read C(orchestrator.crt) and C(orchestrator.key), which go beside the files of metald.
          - Then that certificate alone has the role C(snapshotter) at the agent. Needs managed certificates and C(assetmanagerd_allow_snapshots).
        type: str
        default: ""
      assetmanagerd_agent_drain_timeout:
        description: How long the playbook C(retire_host) waits until nothing is only on the host.
        type: str
        default: 10m
      assetmanagerd_agent_trial:
        description: Whether the playbook C(site) ends by preparing a small asset through the agents.
        type: bool
        default: true
