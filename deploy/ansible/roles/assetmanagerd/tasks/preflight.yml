---
- name: See that builderd has an agent to upload through
  ansible.builtin.assert:
    that: assetmanagerd__tls != 'file' or assetmanagerd__builders | difference(agents) | length == 0
    fail_msg: >-
      builderd presents no certificate from a file, so it can upload only through an agent on its own host.
      Add the hosts of the group {{ assetmanagerd_builderd_group }} to the group assetmanagerd_agent.
    quiet: true
  vars:
    agents: "{{ groups[assetmanagerd_agent_group | default('assetmanagerd_agent')] | default([]) }}"

- name: See that the cluster and the node have names
  ansible.builtin.assert:
    that: lookup('vars', item) | default('', true) | string | trim | length > 0
    fail_msg: "{{ item }} is empty. Clusters without a name of their own could delete each other's blobs."
    quiet: true
  loop: [assetmanagerd_cluster_id, assetmanagerd_node_id]

- name: See that one, three or five nodes vote
  ansible.builtin.assert:
    that:
      - inventory_hostname in groups[assetmanagerd_group]
      - assetmanagerd__voters | length in [1, 3, 5]
    fail_msg: >-
      {{ assetmanagerd__voters | length }} hosts of the group {{ assetmanagerd_group }} vote: {{ assetmanagerd__voters | join(', ') }}.
      1, 3 or 5 have to; VM hosts belong to the group assetmanagerd_agent.
    quiet: true

- name: See that no two nodes have the same name
  ansible.builtin.assert:
    that: ids | unique | length == ids | length
    fail_msg: "assetmanagerd_node_id is not different on each host: {{ ids | join(', ') }}"
    quiet: true
  vars:
    ids: "{{ assetmanagerd__peers | split(',') | map('split', '=') | map('first') }}"

- name: See that secrets are where they are kept secret
  ansible.builtin.assert:
    that: assetmanagerd_config.keys() | intersect(['S3_ACCESS_KEY_ID', 'S3_SECRET_ACCESS_KEY']) | length == 0
    fail_msg: >-
      S3_ACCESS_KEY_ID and S3_SECRET_ACCESS_KEY do not belong into assetmanagerd_config, which is shown to whoever runs this.
      Set assetmanagerd_s3_access_key_id and assetmanagerd_s3_secret_access_key.
    quiet: true

- name: See that managed certificates outlive their renewal
  ansible.builtin.assert:
    that: 0 <= assetmanagerd_renew_days | int < assetmanagerd_certificate_days | int
    fail_msg: >-
      assetmanagerd_renew_days is {{ assetmanagerd_renew_days }}. It must be 0 or more, and less than
      assetmanagerd_certificate_days, which is {{ assetmanagerd_certificate_days }}.
    quiet: true

- name: See that the host has systemd and apt
  ansible.builtin.assert:
    that:
      - ansible_facts.service_mgr == 'systemd'
      - ansible_facts.pkg_mgr == 'apt'
    fail_msg: "{{ inventory_hostname }} has {{ ansible_facts.service_mgr }} and {{ ansible_facts.pkg_mgr }}; the package needs systemd and apt"
    quiet: true

- name: Ask which numbers the node's user has or would get
  ansible.builtin.shell: |
    if id assetmanagerd >/dev/null 2>&1; then
      echo "$(id -u assetmanagerd):$(id -g assetmanagerd)"
    elif getent passwd 893 >/dev/null || getent group 893 >/dev/null; then
      echo "other numbers, because 893 is in use"
    else
      echo 893:893
    fi
  register: assetmanagerd__user
  changed_when: false
  check_mode: false

- name: See that the node's user is the same on hosts that share a directory
  ansible.builtin.assert:
    that: assetmanagerd__user.stdout == assetmanagerd_user_ids
    fail_msg: >-
      The user assetmanagerd should be {{ assetmanagerd_user_ids }}, but {{ inventory_hostname }} gives it {{ assetmanagerd__user.stdout }}.
      Create it with the same uid and gid on all hosts, and set assetmanagerd_user_ids.
    quiet: true
  when: assetmanagerd__backend != 's3' or assetmanagerd_config.BACKUP_LOCATION | default('') is match('file:')

- name: Ask whether the clock is synchronised
  ansible.builtin.command: timedatectl show --property NTPSynchronized --value
  register: assetmanagerd__clock
  changed_when: false
  check_mode: false
  when: assetmanagerd_require_clock_sync

- name: See that the clock is synchronised
  ansible.builtin.assert:
    that: assetmanagerd__clock.stdout == 'yes'
    fail_msg: >-
      The clock of {{ inventory_hostname }} is not synchronised: certificates and times in logs would be wrong.
      Start chrony or systemd-timesyncd, or set assetmanagerd_require_clock_sync to false.
    quiet: true
  when: assetmanagerd_require_clock_sync

- name: Ask whether the node runs
  ansible.builtin.import_tasks: running.yml

- name: Ask for free space
  ansible.builtin.shell: |
    directory={{ item | quote }}
    until [ -e "$directory" ]; do directory=$(dirname "$directory"); done
    df --output=avail --block-size=1 "$directory"
  register: assetmanagerd__free
  changed_when: false
  check_mode: false
  loop: "{{ [assetmanagerd_data_dir, assetmanagerd_files_dir] }}"
  when: not assetmanagerd__running

- name: See that there is room
  ansible.builtin.assert:
    that: item.stdout_lines[-1] | int >= assetmanagerd_min_free_bytes
    fail_msg: >-
      {{ item.item }} has {{ item.stdout_lines[-1] | int | human_readable }} free, and
      {{ assetmanagerd_min_free_bytes | human_readable }} are asked for by assetmanagerd_min_free_bytes
    quiet: true
  loop: "{{ assetmanagerd__free.results }}"
  loop_control:
    label: "{{ item.item }}"
  when: not assetmanagerd__running

- name: Ask who listens on the node's ports
  ansible.builtin.command: >-
    ss --no-header --listening --tcp --numeric
    ( sport = :{{ assetmanagerd_api_port }} or sport = :{{ assetmanagerd_raft_port }} or sport = :{{ assetmanagerd_health_port }} )
  register: assetmanagerd__listening
  changed_when: false
  check_mode: false
  when: not assetmanagerd__running

- name: See that the node's ports are free
  ansible.builtin.assert:
    that: assetmanagerd__listening.stdout | trim | length == 0
    fail_msg: "Another program listens on a port of the node: {{ assetmanagerd__listening.stdout }}"
    quiet: true
  when: not assetmanagerd__running

- name: Look for the SPIFFE agent
  ansible.builtin.stat:
    path: "{{ assetmanagerd_spiffe_socket }}"
  register: assetmanagerd__agent
  when: assetmanagerd_tls_mode == 'spiffe'

- name: See that there is a SPIFFE agent
  ansible.builtin.assert:
    that: assetmanagerd__agent.stat.exists
    fail_msg: "There is no SPIFFE agent at {{ assetmanagerd_spiffe_socket }}. Start it, or set assetmanagerd_tls_mode to managed."
    quiet: true
  when: assetmanagerd_tls_mode == 'spiffe'
