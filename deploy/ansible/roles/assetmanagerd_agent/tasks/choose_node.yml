---
# Only the hosts of nodes have an operator's certificate. Afterwards, assetmanagerd_agent__node is one that answers.
- name: Ask which hosts of nodes answer and have the program
  ansible.builtin.stat:
    path: /usr/bin/assetmanagerd
  delegate_to: "{{ item }}"
  loop: "{{ groups[assetmanagerd_group] }}"
  ignore_unreachable: true
  register: assetmanagerd_agent__answers

- name: See that one does
  ansible.builtin.assert:
    that: assetmanagerd_agent__reached | length > 0
    fail_msg: "None of {{ groups[assetmanagerd_group] | join(', ') }} was reached and has the package."
    quiet: true
