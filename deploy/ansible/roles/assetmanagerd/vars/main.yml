---
assetmanagerd__listeners: "{{ groups[assetmanagerd_listeners_group] | default([]) }}"
# Not "difference", whose order changes from run to run.
assetmanagerd__voters: "{{ groups[assetmanagerd_group] | reject('in', assetmanagerd__listeners) | list }}"
assetmanagerd__is_voter: "{{ inventory_hostname in assetmanagerd__voters }}"
assetmanagerd__alone: "{{ assetmanagerd__voters == [inventory_hostname] }}"
assetmanagerd__role: "{{ assetmanagerd__is_voter | ternary('voter', 'listener') }}"

# Where metrics and health pages listen, if not on loopback; and where their own host finds them.
assetmanagerd__health_host: "{{ assetmanagerd_metrics_address | default('127.0.0.1', true) | trim('[]') }}"
assetmanagerd__health_url: "http://{{ ('[%s]' if ':' in assetmanagerd__health_host else '%s') | format(assetmanagerd__health_host) }}"

# NODE=RAFT_HOST:PORT/API_HOST:PORT of all founders, and of this node where it is none of them.
assetmanagerd__peers: >-
  {%- for host in assetmanagerd__voters + ([] if assetmanagerd__is_voter else [inventory_hostname]) -%}
  {%- set its = hostvars[host] -%}
  {%- set address = its.assetmanagerd_address | default(its.ansible_host | default(host)) -%}
  {{ its.assetmanagerd_node_id | default(host) }}={{ address }}:{{ assetmanagerd_raft_port -}}
  /{{ address }}:{{ assetmanagerd_api_port }}{{ '' if loop.last else ',' }}{%- endfor -%}

assetmanagerd__voter_ids: >-
  {{ assetmanagerd__peers | split(",") | map("split", "=") | map("first")
     | reject("in", [] if assetmanagerd__is_voter else [assetmanagerd_node_id]) | list }}

# The APIs of all members, this host's own first: the command line asks them in this order.
assetmanagerd__endpoints: >-
  {{ assetmanagerd_address }}:{{ assetmanagerd_api_port }}{{ ',' if assetmanagerd__other_endpoints else '' }}{{ assetmanagerd__other_endpoints }}
assetmanagerd__other_endpoints: >-
  {%- for host in assetmanagerd__voters | difference([inventory_hostname]) | sort -%}
  {%- set its = hostvars[host] -%}
  {{ its.assetmanagerd_address | default(its.ansible_host | default(host)) }}:{{ assetmanagerd_api_port }}{{ '' if loop.last else ',' }}{%- endfor -%}

assetmanagerd__package_name: "assetmanagerd{{ (assetmanagerd_package_version | length > 0) | ternary('=' ~ assetmanagerd_package_version, '') }}"
assetmanagerd__package_copy: /var/cache/assetmanagerd/{{ 'dry-run' if ansible_check_mode else 'assetmanagerd' }}.deb

# For tasks/check.yml, and from it.
assetmanagerd__of_node: true
assetmanagerd__installs: "{{ not assetmanagerd__running }}"
assetmanagerd__secrets:
  s3-access-key-id: "{{ assetmanagerd_s3_access_key_id }}"
  s3-secret-access-key: "{{ assetmanagerd_s3_secret_access_key }}"
  # The options are tried before this file is written.
  access-tokens: "{{ '# a file without tokens' if assetmanagerd_tokens else '' }}"
  next-store.env: "{{ lookup('ansible.builtin.template', 'next-store.env.j2') if assetmanagerd_next_store else '' }}"
assetmanagerd__other_package: "{{ assetmanagerd__preflight.other_package }}"

assetmanagerd__unit: assetmanagerd.service
assetmanagerd__etc: /etc/assetmanagerd
assetmanagerd__env_file: "{{ assetmanagerd__etc }}/assetmanagerd.env"
assetmanagerd__next_store_file: "{{ assetmanagerd__etc }}/secrets/next-store.env"
assetmanagerd__tokens_file: "{{ assetmanagerd__etc }}/secrets/access-tokens"
assetmanagerd__replacing_file: "{{ assetmanagerd__etc }}/replacing"
assetmanagerd__paths_file: /etc/systemd/system/assetmanagerd.service.d/paths.conf

# What the node writes to besides the two directories that the package's service may write to. VM directories below /srv that are
# not in the package's make it all of /srv: no file can be linked from one path of ReadWritePaths= to another.
assetmanagerd__paths: >-
  {{ ([assetmanagerd_data_dir, assetmanagerd_files_dir]
      + (['CACHE_DIR', 'LOCAL_STORAGE_PATH', 'NFS_PATH'] | map('extract', assetmanagerd_config) | select('defined'))
      + (['LOCAL_STORAGE_PATH', 'NFS_PATH'] | map('extract', assetmanagerd_next_store | default({}, true)) | select('defined'))
      + (assetmanagerd_config.PREPARE_ROOTS | default('') | split(',') | map('trim') | map('regex_replace', '^/srv/(?!assetmanagerd(/|$)).*', '/srv'))
      + (assetmanagerd_config.BACKUP_LOCATION | default('') | regex_findall('^file://(.+)')))
     | map('trim') | select | unique | reject('match', '(/var/lib|/srv)/assetmanagerd(/|$)') }}

assetmanagerd__backend: "{{ assetmanagerd_config.STORAGE_BACKEND | default(assetmanagerd_config.STORAGE_TYPE | default('local')) | lower }}"

# Options that hold until the node is configured again.
assetmanagerd__for_now: {}

assetmanagerd__managed: "{{ assetmanagerd_tls_mode == 'managed' }}"
# TLS_MODE of the program.
assetmanagerd__tls: "{{ 'file' if assetmanagerd_tls_mode == 'managed' else assetmanagerd_tls_mode }}"
assetmanagerd__peer_names: "{{ (['*.nodes.assetmanagerd.internal'] if assetmanagerd__managed else []) + assetmanagerd_tls_peer_names }}"
assetmanagerd__confines: "{{ assetmanagerd_config.CONFINE_VMS | default(false) | string | lower in ['true', 't', 'yes', 'on', '1'] }}"
assetmanagerd__managed_policy: >-
  {{ ['*.agents.assetmanagerd.internal=host', '*.operators.assetmanagerd.internal=operator']
     + (['*.schedulers.assetmanagerd.internal=reader+scheduler'] if assetmanagerd__confines else []) }}
assetmanagerd__snapshotter: '\g<0>{{ "+snapshotter" if assetmanagerd_allow_snapshots | bool else "" }}'
assetmanagerd__policy: >-
  {{ ((assetmanagerd__managed_policy if assetmanagerd__managed else []) + assetmanagerd__own_policy + assetmanagerd__producers)
     | join(',') | regex_replace('[=+] *host(?= *([+,]|$))', assetmanagerd__snapshotter) }}

# Without TLS, everybody may upload.
assetmanagerd__builders: "{{ groups[assetmanagerd_builderd_group] | default([]) if assetmanagerd__tls != 'disabled' else [] }}"
# Any policy replaces the program's own, so entries can be added to that one only by repeating it.
assetmanagerd__program_policy: >-
  {{ ['/service/metald=consumer', '/service/builderd=producer', '/operator/*=operator', '/service/assetmanagerd-cli=operator',
      '/service/*-cli=reader', '/client/*=reader', 'anonymous=consumer', '/service/assetmanagerd-agent=host'] }}
assetmanagerd__own_policy: >-
  {{ assetmanagerd_access_policy or (assetmanagerd__program_policy if assetmanagerd__builders and not assetmanagerd__managed else []) }}
assetmanagerd__builderd_ids: >-
  {{ assetmanagerd_config.BUILDERD_SPIFFE_IDS | default('/service/builderd') | split(',') | map('trim') | list if assetmanagerd__tls == 'spiffe' else [] }}
# builderd uploads through its agent, and the nodes want the role producer of both. Only the names in our own certificates are known here.
assetmanagerd__producers: >-
  {%- set names = [] -%}
  {%- for host in assetmanagerd__builders -%}
  {%- set its = hostvars[host] -%}
  {%- set id = its.assetmanagerd_agent_host_id | default(host ~ ('-agent' if host in groups[assetmanagerd_group] else '')) -%}
  {%- set _ = names.extend(
        [(id | string | lower | regex_replace('[^a-z0-9]', '-'))[:63] | trim('-') ~ '.agents.assetmanagerd.internal'] if assetmanagerd__managed
        else assetmanagerd__builderd_ids + (assetmanagerd_builderd_agent_names or assetmanagerd__agent_names)) -%}
  {%- endfor -%}
  {{ names | unique | product(['=producer']) | map('join') | list }}
assetmanagerd__agent_names: >-
  {{ assetmanagerd__own_policy | join(',') | split(',') | select('search', '[=+] *host *([+]|$)') | map('regex_replace', '=[^=]*$', '') | map('trim') | list }}


# For tasks/issue.yml. The address is from hostvars, because ansible_host changes in a delegated task.
assetmanagerd__authority_dir: "{{ assetmanagerd_authority_dir | expanduser | realpath }}"
assetmanagerd__authority: >-
  {{ lookup('ansible.builtin.file', assetmanagerd__authority_dir ~ '/ca.crt') if (assetmanagerd__authority_dir ~ '/ca.crt') is file else '' }}
assetmanagerd__certificate_ca: "{{ assetmanagerd__certificate.ca | default(assetmanagerd__certificate.file | dirname ~ '/ca.crt') }}"
assetmanagerd__certificate_names: >-
  {%- set its = hostvars[inventory_hostname] -%}
  {%- set address = its.assetmanagerd_address | default(its.ansible_host | default(inventory_hostname)) | trim('[]') -%}
  {%- set label = (assetmanagerd__certificate.id | string | lower | regex_replace('[^a-z0-9]', '-'))[:63] | trim('-') -%}
  {%- set places = ',DNS:localhost,IP:127.0.0.1,' ~ ('IP:' if address is search('^[0-9.]+$|:') else 'DNS:') ~ address -%}
  DNS:{{ label }}.{{ assetmanagerd__certificate.kind }}.assetmanagerd.internal{{ places if assetmanagerd__certificate.serves | default(false) else '' }}

# What makes the command line an operator.
assetmanagerd__cli_tls:
  disabled: {}
  spiffe:
    ASSETMANAGERD_SPIFFE_SOCKET: "{{ assetmanagerd_spiffe_socket }}"
    ASSETMANAGERD_SPIFFE_SERVER_IDS: "{{ assetmanagerd_tls_peer_names | join(',') }}"
  file:
    ASSETMANAGERD_TLS_CERT: "{{ assetmanagerd__etc }}/operator/operator.crt"
    ASSETMANAGERD_TLS_KEY: "{{ assetmanagerd__etc }}/operator/operator.key"
    ASSETMANAGERD_TLS_CA: "{{ assetmanagerd__etc }}/tls/ca.crt"
assetmanagerd__cli: "{{ {'ASSETMANAGERD_ENDPOINTS': assetmanagerd__endpoints} | combine(assetmanagerd__cli_tls[assetmanagerd__tls]) }}"

# A dry run does not install what Ansible needs to ask apt.
assetmanagerd__lacks_apt: "{{ ansible_check_mode and assetmanagerd__apt | default({}) is changed }}"

# In a dry run on a host without the package there is no user to give files to, and nothing to start.
assetmanagerd__bare: "{{ ansible_check_mode and not assetmanagerd__preflight.installed | default(true) }}"

# The command line, asking the other nodes alone.
assetmanagerd__others: "{{ assetmanagerd__cli | combine({'ASSETMANAGERD_ENDPOINTS': assetmanagerd__other_endpoints}) }}"

# The program as the service runs it: with its user and its options.
assetmanagerd__as_node: >-
  systemd-run --quiet --pipe --wait --collect --uid=assetmanagerd --gid=assetmanagerd
  --property=EnvironmentFile={{ assetmanagerd__env_file }} /usr/bin/assetmanagerd
assetmanagerd__restores: false
assetmanagerd__backup: "{{ assetmanagerd_restore_from if '://' in assetmanagerd_restore_from else '/var/cache/assetmanagerd/restore.tar.gz' }}"
