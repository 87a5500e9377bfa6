---
- name: See that all nodes are well
  ansible.builtin.import_tasks: gate.yml

- name: Ask whether the program can check the agents
  ansible.builtin.command: assetmanagerd cluster upgrade --help
  register: assetmanagerd__help
  changed_when: false
  when: not assetmanagerd_allow_old_agents | bool

# Nodes forget a dead host when they restart, so they cannot tell that an upgrade has skipped it.
- name: See that the nodes know the version of every agent
  when: "'--check-agents' in assetmanagerd__help.stdout | default('') and 'all nodes know' in assetmanagerd__gate.stdout"
  block:
    - name: List the agents
      ansible.builtin.command: assetmanagerd host list -o json
      environment: "{{ assetmanagerd__cli }}"
      register: assetmanagerd__hosts
      changed_when: false

    - name: See that none is missing
      ansible.builtin.assert:
        that: its.assetmanagerd_agent_config.HOST_ID | default(id) | string in listed
        fail_msg: >-
          The agent of {{ item }} is not connected, and may have an older release. Upgrade it, remove it from the inventory,
          or set assetmanagerd_allow_old_agents=true.
        quiet: true
      loop: "{{ groups[assetmanagerd_agent_group | default('assetmanagerd_agent')] | default([]) }}"
      vars:
        its: "{{ hostvars[item] }}"
        id: "{{ its.assetmanagerd_agent_host_id | default(item ~ ('-agent' if item in groups[assetmanagerd_group] else '')) }}"
        listed: "{{ (assetmanagerd__hosts.stdout | from_json).agents | default([]) | map(attribute='id') | list }}"

# The cluster refuses a level that one of its members does not know.
- name: Raise the format level, unless an agent is older and assetmanagerd_allow_old_agents is false
  ansible.builtin.command: >-
    assetmanagerd cluster upgrade -o json --timeout 10m {{ '--check-agents' if '--check-agents' in assetmanagerd__help.stdout | default('') else '' }}
  environment: "{{ assetmanagerd__cli }}"
  register: assetmanagerd__level
  changed_when:
    - assetmanagerd__level.rc == 0
    - (assetmanagerd__level.stdout | from_json).formatLevel != (assetmanagerd__level.stdout | from_json).fromFormatLevel

- name: See that all nodes have the level
  ansible.builtin.import_tasks: gate.yml

- name: Say what the level is
  ansible.builtin.debug:
    msg: The cluster is at format level {{ (assetmanagerd__level.stdout | from_json).formatLevel }}. {{ assetmanagerd__level.stderr }}
  when: not ansible_check_mode
