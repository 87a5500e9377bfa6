---
- name: Leave out a dead host
  ansible.builtin.import_role:
    name: assetmanagerd.cluster.assetmanagerd
    tasks_from: reach

- name: See that no other unit stops with the agent
  ansible.builtin.import_role:
    name: assetmanagerd.cluster.assetmanagerd
    tasks_from: dependents
  vars:
    assetmanagerd__unit: assetmanagerd-agent.service

- name: Look at the host
  ansible.builtin.import_tasks: preflight.yml

- name: Try the package and the options
  ansible.builtin.import_tasks: check.yml
  vars:
    assetmanagerd_agent__upgrade: true

- name: Keep that this agent can be upgraded
  ansible.builtin.group_by:
    key: assetmanagerd_checked_agents
  changed_when: false
