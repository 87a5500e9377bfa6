---
- name: Install and configure the agent, and replace its process if it is outdated
  ansible.builtin.import_tasks: main.yml
  vars:
    assetmanagerd_agent__upgrade: true
