---
- name: Record that the replacement has finished
  ansible.builtin.file:
    path: "{{ assetmanagerd__replacing_file }}"
    state: absent
