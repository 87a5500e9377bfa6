---
- name: See that all nodes are well
  ansible.builtin.import_tasks: gate.yml

- name: Ask whether the program can check the agents
  ansible.builtin.command: assetmanagerd cluster upgrade --help
  register: assetmanagerd__help
  changed_when: false
  when: not assetmanagerd_allow_old_agents | bool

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
