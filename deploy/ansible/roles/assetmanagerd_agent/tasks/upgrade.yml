---
- name: See that no other unit stops with the agent
  ansible.builtin.import_role:
    name: assetmanagerd.cluster.assetmanagerd
    tasks_from: dependents
  vars:
    assetmanagerd__unit: assetmanagerd-agent.service

- name: Install and configure the agent, and replace its process if it is outdated
  ansible.builtin.import_tasks: main.yml
  vars:
    assetmanagerd_agent__upgrade: true
