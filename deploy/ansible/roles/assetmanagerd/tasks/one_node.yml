---
# Ends the play for all nodes but the first that answers.
- name: Ask whether the host answers and has the program
  ansible.builtin.stat:
    path: /usr/bin/assetmanagerd
  ignore_unreachable: true
  register: assetmanagerd__ping

- name: Choose a node
  vars:
    reached: >-
      {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('assetmanagerd__ping.stat.path', 'defined')
         | map(attribute='inventory_hostname') | list }}
  block:
    - name: Name the hosts that are skipped
      ansible.builtin.debug:
        msg: "WARNING: {{ inventory_hostname }} was not reached or lacks the package, and is skipped."
      when: inventory_hostname not in reached
      failed_when: reached | length == 0

    - name: Leave the work to one node
      ansible.builtin.meta: end_host
      when: inventory_hostname not in reached[:1]
