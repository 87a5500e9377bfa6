---
argument_specs:
  main:
    short_description: A node of a cluster of assetmanagerd
    description:
      - Checks the host, installs the package, configures it, creates the cluster or joins it, and waits until the node is ready.
      - It never restarts a node that runs. Where that is needed it says so, and the playbook C(upgrade) does it, one node at a time.
    options:
      assetmanagerd_cluster_id:
        description: Name of the cluster. Two clusters must not have the same one.
        type: str
        required: true
      assetmanagerd_user_ids:
        description: The uid and gid that the user assetmanagerd must have on all hosts, if they share a directory.
        type: str
        default: "893:893"
      assetmanagerd_group:
        description: The inventory group of all members of the cluster.
        type: str
        default: assetmanagerd
      assetmanagerd_listeners_group:
        description: The inventory group of those members that serve and follow, but do not vote. All in it are in O(assetmanagerd_group), too.
        type: str
        default: assetmanagerd_listeners
      assetmanagerd_node_id:
        description: Name of this node in the cluster. The default is the name of the host in the inventory.
        type: str
      assetmanagerd_address:
        description: Host name or IP address at which nodes and clients reach this node. The default is C(ansible_host).
        type: str
      assetmanagerd_api_port:
        description: Port of the API, the same on all nodes.
        type: int
        default: 8083
      assetmanagerd_raft_port:
        description: Port that only nodes use, the same on all.
        type: int
        default: 8084
      assetmanagerd_health_port:
        description: Port of metrics and health.
        type: int
        default: 9467
      assetmanagerd_package_file:
        description: A .deb on the controller; a relative path may begin beside the inventory. Not set, the package comes from the hosts' package sources.
        type: str
        default: ""
      assetmanagerd_extra_packages:
        description: Further Debian packages for nodes and agents, such as C(busybox-static).
        type: list
        elements: str
        default: []
      assetmanagerd_package_version:
        description: Version to take from the package sources. Not set, whatever is installed stays, or the newest is installed.
        type: str
        default: ""
      assetmanagerd_data_dir:
        description: Holds the Raft log and the registry. On a local disk.
        type: path
        default: /var/lib/assetmanagerd
      assetmanagerd_files_dir:
        description: Holds C(cache) and C(jails), which have to be on one mount for files to be linked between them.
        type: path
        default: /srv/assetmanagerd
      assetmanagerd_xfs_device:
        description: A device that becomes XFS at O(assetmanagerd_files_dir). It must hold only zeros, or XFS with the label C(assetmanager).
        type: str
        default: ""
      assetmanagerd_xfs_size:
        description: Instead of a device, the size of a new file for XFS, such as C(200G). A later change has no effect.
        type: str
        default: ""
      assetmanagerd_xfs_file:
        description: That file.
        type: path
        default: /var/lib/assetmanagerd-files.xfs
      assetmanagerd_config:
        description:
          - Further options by their names without C(UNKEY_ASSETMANAGERD_), such as C(STORAGE_BACKEND).
          - The file is tried with the program before it takes the place of the former one.
        type: dict
        default: {}
      assetmanagerd_next_store:
        description: The options of the store that C(assetmanagerd store move) goes to, with a bucket's keys. Ansible does not print them.
        type: dict
        default: {}
      assetmanagerd_java_options:
        description: Options of the JVM, such as C(-Xmx1g).
        type: str
        default: ""
      assetmanagerd_tls_mode:
        description: Where certificates come from. With C(managed), the playbooks make and renew them, and add their names to the policy.
        type: str
        choices: [managed, spiffe, file, disabled]
        default: spiffe
      assetmanagerd_authority_dir:
        description: Where the controller keeps the authority of managed certificates. The default is C(authority/CLUSTER) beside the inventory.
        type: path
      assetmanagerd_certificate_days:
        description: How long a managed certificate is valid.
        type: int
        default: 365
      assetmanagerd_renew_days:
        description: A run renews managed certificates with fewer days left. The default is a third of their time.
        type: int
      assetmanagerd_revoke_replaced:
        description: Whether the playbook C(rotate_certs) revokes the managed certificates that it has replaced, except those of nodes.
        type: bool
        default: false
      assetmanagerd_contexts_file:
        description: The controller's file that gets a context with managed certificates. The default is that of the command line. Empty, none.
        type: str
      assetmanagerd_allow_snapshots:
        description: Whether VMs may be saved. Gives the role C(snapshotter) to agents, and to their consumers that have a certificate.
        type: bool
        default: false
      assetmanagerd_tls_source:
        description:
          - With O(assetmanagerd_tls_mode=file), a directory on the controller.
          - It has C(ca.crt), C(NODE.crt) and C(NODE.key) of each node, C(operator.crt) and C(operator.key).
          - Keys may be encrypted with C(ansible-vault).
        type: path
      assetmanagerd_tls_peer_names:
        description: Names that only certificates of nodes have.
        type: list
        elements: str
        default: []
      assetmanagerd_access_policy:
        description: Who has which roles, C(NAME=ROLE+ROLE) each. Not set, the program's own policy holds.
        type: list
        elements: str
        default: []
      assetmanagerd_builderd_group:
        description:
          - The inventory group with builderd's host. builderd and the agent on that host get the role C(producer).
          - The nodes call the group's first host at port 8082, unless C(assetmanagerd_config) has C(BUILDERD_ENDPOINT).
        type: str
        default: assetmanagerd_builderd
      assetmanagerd_builderd_agent_names:
        description:
          - With C(spiffe) or C(file), the names in the certificate of the agent on builderd's host.
          - Not set, every name that has the role C(host) also gets C(producer) at the nodes.
        type: list
        elements: str
        default: []
      assetmanagerd_tokens:
        description:
          - Access tokens by name. Each has C(roles), and may have C(labels), C(channels), C(types) and the date C(expires).
          - The tokens are written to C(tokens/NAME.token) in C(assetmanagerd_authority_dir). Removing a name revokes its token.
        type: dict
        default: {}
      assetmanagerd_spiffe_socket:
        description: Socket of the SPIFFE agent.
        type: path
        default: /var/lib/spire/agent/agent.sock
      assetmanagerd_s3_access_key_id:
        description: Key to the bucket. It is kept in a file that only the node reads.
        type: str
        default: ""
        no_log: true
      assetmanagerd_s3_secret_access_key:
        description: Secret of that key.
        type: str
        default: ""
        no_log: true
      assetmanagerd_min_free_bytes:
        description: What has to be free for data, and for files, before a node is installed.
        type: int
        default: 10737418240
      assetmanagerd_require_clock_sync:
        description: Whether the host's clock has to be synchronised.
        type: bool
        default: true
      assetmanagerd_metrics_address:
        type: str
        default: ""
        description: The address on which nodes and agents serve metrics and health pages, instead of loopback.
      assetmanagerd_check_data:
        type: bool
        default: true
        description: Whether to reject an id, a directory or a downgrade with which a node or an agent could not use its data.
      assetmanagerd_check_store:
        type: bool
        default: true
        description: Whether the playbooks stop if a node cannot read its cluster's blob store with the new options.
      assetmanagerd_allow_old_agents:
        type: bool
        default: false
        description: Whether the playbook format_level continues although agents run an older release.
      assetmanagerd_allow_copies:
        description: Whether a node may start where files can neither be linked nor reflinked from the cache to VM directories.
        type: bool
        default: false
      assetmanagerd_ready_timeout:
        description: Seconds that a node may take until it is ready.
        type: int
        default: 300
