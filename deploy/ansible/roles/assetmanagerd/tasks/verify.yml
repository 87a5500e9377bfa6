---
- name: See that the node is ready
  ansible.builtin.include_tasks: await.yml
  when: not ansible_check_mode

- name: Forget that the node had to join
  ansible.builtin.file:
    path: /run/systemd/system/assetmanagerd.service.d/join.conf
    state: absent
  notify: Have systemd forget it

- name: See that the members are those of the inventory
  ansible.builtin.include_tasks: members.yml
  when: not ansible_check_mode
  run_once: true
