---
# Variables without "agent" are those of the role assetmanagerd. Its defaults hold wherever tasks are imported from it.
assetmanagerd_agent__is_node: "{{ inventory_hostname in groups[assetmanagerd_group] | default([]) }}"
assetmanagerd_agent__first_node: "{{ hostvars[groups[assetmanagerd_group][0]] }}"

# From tasks/choose_node.yml. Ansible needs a host to delegate to even for a task that it skips.
assetmanagerd_agent__reached: >-
  {{ assetmanagerd_agent__answers.results | default([]) | selectattr('stat.path', 'defined') | map(attribute='item') | list }}
assetmanagerd_agent__node: "{{ (assetmanagerd_agent__reached + [inventory_hostname]) | first }}"

# NODE: API_HOST:PORT of all members.
assetmanagerd_agent__nodes: >-
  {%- set nodes = {} -%}
  {%- for host in groups[assetmanagerd_group] -%}
  {%- set its = hostvars[host] -%}
  {%- set address = its.assetmanagerd_address | default(its.ansible_host | default(host)) -%}
  {%- set _ = nodes.update({its.assetmanagerd_node_id | default(host) | string: address ~ ':' ~ its.assetmanagerd_api_port | default(8083)}) -%}
  {%- endfor -%}
  {{ nodes }}

assetmanagerd_agent__etc: /etc/assetmanagerd-agent
assetmanagerd_agent__env_file: /etc/assetmanagerd/agent.env
assetmanagerd_agent__paths_file: /etc/systemd/system/assetmanagerd-agent.service.d/paths.conf
assetmanagerd_agent__port_file: /etc/systemd/system/assetmanagerd-agent.socket.d/port.conf

assetmanagerd_agent__tls:
  disabled: {}
  spiffe:
    SPIFFE_SOCKET: "{{ assetmanagerd_spiffe_socket }}"
  file:
    TLS_CERT_FILE: "{{ assetmanagerd_agent__etc }}/agent.crt"
    TLS_KEY_FILE: "{{ assetmanagerd_agent__etc }}/agent.key"
    TLS_CA_FILE: "{{ assetmanagerd_agent__etc }}/ca.crt"

# Those that are empty are left out.
assetmanagerd_agent__basics:
  CLUSTER_ID: "{{ assetmanagerd_cluster_id }}"
  HOST_ID: "{{ assetmanagerd_agent_host_id }}"
  AGENT_NODES: "{{ assetmanagerd_agent__nodes.values() | join(',') }}"
  AGENT_PEER_ADDRESS: "{{ assetmanagerd_address ~ ':' ~ assetmanagerd_agent_peer_port if assetmanagerd_agent_peer_port | int else '' }}"
  OTEL_PROMETHEUS_PORT: "{{ assetmanagerd_agent_health_port }}"
  OTEL_PROMETHEUS_INTERFACE: "{{ assetmanagerd_metrics_address }}"
  CACHE_DIR: "{{ assetmanagerd_files_dir }}/agent-cache"
  PREPARE_ROOTS: "{{ assetmanagerd_files_dir }}/jails"
  TLS_MODE: "{{ assetmanagerd__tls }}"
  TLS_PEER_NAMES: "{{ assetmanagerd__peer_names | join(',') }}"
  ACCESS_POLICY: >-
    {{ (assetmanagerd_agent__policy ~ ',*.orchestrators.assetmanagerd.internal=consumer+snapshotter') if assetmanagerd_agent_orchestrator_group
       else assetmanagerd_agent__policy | regex_replace('(^|,)(?! *anonymous *=)[^,]*[=+] *consumer(?= *([+,]|$))', assetmanagerd__snapshotter) }}
  ALLOW_ANONYMOUS: "{{ assetmanagerd__managed or (assetmanagerd__tls == 'file' and inventory_hostname in assetmanagerd__builders) }}"

assetmanagerd_agent__policy: >-
  {{ ((assetmanagerd__managed_policy + assetmanagerd_agent__consumers if assetmanagerd__managed else [])
      + (assetmanagerd_agent_access_policy or (assetmanagerd__program_policy if assetmanagerd_agent__producers and not assetmanagerd__managed else []))
      + assetmanagerd_agent__producers) | join(',') }}

# Like metald, builderd presents a certificate only with SPIFFE.
assetmanagerd_agent__producers: >-
  {{ (assetmanagerd__builderd_ids or ['anonymous']) | product(['=producer']) | map('join') | list if inventory_hostname in assetmanagerd__builders else [] }}

# metald presents no certificate from a file. Only its own host reaches the agent's API.
assetmanagerd_agent__consumers: ["anonymous=consumer", "*.clients.assetmanagerd.internal=consumer"]

# A host that changes from a node to an agent must not lose its signature policy, or the owner of its VMs' disks.
assetmanagerd_agent__inherited: >-
  {{ (assetmanagerd_config or assetmanagerd_agent__first_node.assetmanagerd_config | default({}))
     | dict2items | selectattr('key', 'match', '(PREPARE|SIGNATURE|ACCESS|ALLOW)_|CONFINE_VMS') | items2dict }}

assetmanagerd_agent__options: >-
  {{ assetmanagerd_agent__basics | dict2items | selectattr('value') | items2dict
     | combine(assetmanagerd_agent__tls[assetmanagerd__tls], assetmanagerd_agent__inherited, assetmanagerd_agent_config) }}

# As for a node: no file can be linked from one path of ReadWritePaths= to another.
assetmanagerd_agent__writable: >-
  {{ ([assetmanagerd_files_dir, assetmanagerd_agent__options.CACHE_DIR, assetmanagerd_agent__options.AGENT_DIR | default('')]
      + (assetmanagerd_agent__options.PREPARE_ROOTS | split(',') | map('trim') | map('regex_replace', '^/srv/(?!assetmanagerd(/|$)).*', '/srv')))
     | select | unique | reject('match', '/srv/assetmanagerd(/|$)') }}

# Where a node on this host keeps things.
assetmanagerd_agent__hidden: >-
  {{ ([assetmanagerd_data_dir, assetmanagerd_files_dir ~ '/cache', '/srv/assetmanagerd/blobs']
      + (['CACHE_DIR', 'LOCAL_STORAGE_PATH', 'NFS_PATH', 'TLS_KEY_FILE', 'S3_ACCESS_KEY_ID_FILE', 'S3_SECRET_ACCESS_KEY_FILE']
         | map('extract', assetmanagerd_config) | select('defined'))
      + (['LOCAL_STORAGE_PATH', 'NFS_PATH'] | map('extract', assetmanagerd_next_store | default({}, true)) | select('defined'))
      + (assetmanagerd_config.BACKUP_LOCATION | default('') | regex_findall('^file://(.+)'))
      + ([assetmanagerd_xfs_file] if assetmanagerd_xfs_size else [])
      + (assetmanagerd_agent__set_aside.files | default([]) | map(attribute='path') | sort))
     | unique if assetmanagerd_agent__is_node else [] }}

assetmanagerd_agent__upgrade: false
assetmanagerd_agent__outdated: "{{ assetmanagerd_agent__newer.reasons | default([]) | length > 0 }}"
