---
- name: Ask whether the node runs
  ansible.builtin.import_tasks: running.yml

- name: Install the certificates
  ansible.builtin.import_tasks: certificates.yml

- name: Wait until the node has taken them up
  ansible.builtin.meta: flush_handlers

- name: See that the node is ready
  ansible.builtin.import_tasks: verify.yml

- name: Renew the certificate of the control machine
  ansible.builtin.include_tasks: context.yml
  when: inventory_hostname == ansible_play_hosts_all | last
