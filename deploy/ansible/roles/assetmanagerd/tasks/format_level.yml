---
- name: See that all nodes are well
  ansible.builtin.import_tasks: gate.yml

# The cluster refuses a level that one of its members does not know.
- name: Raise the format level
  ansible.builtin.command: assetmanagerd cluster upgrade -o json --timeout 10m
  environment: "{{ assetmanagerd__cli }}"
  register: assetmanagerd__level
  changed_when: (assetmanagerd__level.stdout | from_json).formatLevel != (assetmanagerd__level.stdout | from_json).fromFormatLevel

- name: See that all nodes have the level
  ansible.builtin.import_tasks: gate.yml

- name: Say what the level is
  ansible.builtin.debug:
    msg: The cluster is at format level {{ (assetmanagerd__level.stdout | from_json).formatLevel }}.
  when: not ansible_check_mode
