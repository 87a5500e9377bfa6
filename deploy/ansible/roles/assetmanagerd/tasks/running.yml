---
- name: Ask systemd for the service
  ansible.builtin.systemd:
    name: "{{ assetmanagerd__unit }}"
  register: assetmanagerd__service
  check_mode: false

- name: Keep whether it runs
  ansible.builtin.set_fact:
    assetmanagerd__running: "{{ assetmanagerd__service.status.ActiveState | default('') in ['active', 'activating', 'reloading'] }}"
