---
- name: Ask whether the agent is set up
  ansible.builtin.stat:
    path: "{{ assetmanagerd_agent__env_file }}"
  register: assetmanagerd_agent__set_up

- name: Drain, revoke and retire the host
  when: assetmanagerd_agent__set_up.stat.exists
  vars:
    as_operator: "{{ assetmanagerd__cli | combine({'ASSETMANAGERD_ENDPOINTS': assetmanagerd_agent__nodes.values() | join(',')}) }}"
    id: "{{ assetmanagerd_agent__options.HOST_ID }}"
  block:
    - name: Ask whether the agent runs
      ansible.builtin.import_role:
        name: assetmanagerd.cluster.assetmanagerd
        tasks_from: running
      vars:
        assetmanagerd__unit: assetmanagerd-agent.service

    - name: See that it does
      ansible.builtin.assert:
        that: assetmanagerd__running
        fail_msg: "Start the agent of {{ id }}: only it knows whether a pause is pending."
        quiet: true

    - name: Choose a node that answers
      ansible.builtin.import_tasks: choose_node.yml

    - name: Wait until nothing is only on the host
      ansible.builtin.command: assetmanagerd host drain {{ id | quote }} --timeout {{ assetmanagerd_agent_drain_timeout | quote }}
      environment: "{{ as_operator }}"
      delegate_to: "{{ assetmanagerd_agent__node }}"
      changed_when: false

    - name: Stop the agent
      ansible.builtin.systemd:
        name: "{{ item }}"
        state: stopped
        enabled: false
      loop: [assetmanagerd-agent.socket, assetmanagerd-agent.service]

    - name: Look for a pause that has come since
      ansible.builtin.find:
        paths: "{{ assetmanagerd_agent__options.CACHE_DIR }}"
        patterns: entry
        recurse: true
        depth: 3
      register: assetmanagerd_agent__pending

    - name: See that there is none
      ansible.builtin.assert:
        that: assetmanagerd_agent__pending.files | map(attribute='path') | select('search', '/pending/') | length == 0
        fail_msg: "A VM was paused on {{ id }} after the drain. Start its agent, and run this playbook again."
        quiet: true

    - name: Revoke the host
      ansible.builtin.command: assetmanagerd host revoke {{ id | quote }}
      environment: "{{ as_operator }}"
      delegate_to: "{{ assetmanagerd_agent__node }}"
      changed_when: true
      when: assetmanagerd__tls != 'disabled'

    # The agent counts as connected for 30 s after its stop.
    - name: Let the cluster forget the host's directories
      ansible.builtin.command: assetmanagerd host retire {{ id | quote }} --force
      environment: "{{ as_operator }}"
      delegate_to: "{{ assetmanagerd_agent__node }}"
      changed_when: true

- name: Remove the agent's keys, state and cache
  ansible.builtin.shell: |
    set -eu
    # Each may be a mount point.
    for directory in {{ [assetmanagerd_agent__options.CACHE_DIR, state, assetmanagerd_agent__etc] | map('quote') | join(' ') }}; do
      [ ! -d "$directory" ] || find "$directory/" -xdev -mindepth 1 -delete
    done
  vars:
    state: "{{ assetmanagerd_agent__options.AGENT_DIR | default('/var/lib/assetmanagerd-agent') }}"
  changed_when: true
  when: assetmanagerd_agent__set_up.stat.exists

- name: Remove the files of its callers and its service
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop: >-
    {{ ([assetmanagerd_agent_client_dir] | product(['client.crt', 'client.key', 'orchestrator.crt', 'orchestrator.key']) | map('join', '/') | list
        if assetmanagerd_tls_mode == 'managed' else [])
       + [assetmanagerd_agent__paths_file, assetmanagerd_agent__port_file, assetmanagerd_agent__env_file] }}

- name: Remove the package from a host that is no node
  ansible.builtin.apt:
    name: assetmanagerd
    state: absent
    purge: true
  when: not assetmanagerd_agent__is_node

- name: Say what is left to do
  ansible.builtin.debug:
    msg: >-
      {{ inventory_hostname }} is retired. Take it out of the agents' group in the inventory.
      The directories of its VMs in {{ assetmanagerd_agent__options.PREPARE_ROOTS }} are left.
