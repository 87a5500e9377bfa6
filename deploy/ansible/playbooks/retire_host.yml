---
# -e assetmanagerd_retired_host=HOST: waits until nothing is only on a VM host, revokes its certificates, and removes its agent.
- name: See what is asked for
  hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - name: See that the host has an agent
      ansible.builtin.assert:
        that: assetmanagerd_retired_host | default('') in groups[assetmanagerd_agent_group | default('assetmanagerd_agent')] | default([])
        fail_msg: "Name a VM host as the inventory does: -e assetmanagerd_retired_host=HOST"
        quiet: true

- name: Retire a VM host
  hosts: "{{ assetmanagerd_retired_host | default('!all') }}"
  become: true
  gather_facts: false
  tasks:
    - name: Drain, revoke and remove the agent
      ansible.builtin.import_role:
        name: assetmanagerd.cluster.assetmanagerd_agent
        tasks_from: retire
