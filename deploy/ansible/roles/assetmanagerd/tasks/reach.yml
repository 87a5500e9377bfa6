---
# Leaves a dead host out of this play. The playbook must name it at its end.
- name: Ask whether the host answers
  ansible.builtin.ping:
  ignore_unreachable: true
  register: assetmanagerd__ping

- name: Go on without it
  ansible.builtin.meta: end_host
  when: assetmanagerd__ping.unreachable | default(false)
