---
# After "upgrade", when no node has to go back to the older program: a raised level cannot be lowered.
- name: Raise the format level
  hosts: "{{ assetmanagerd_group | default('assetmanagerd') }}[0]"
  become: true
  gather_facts: false
  tasks:
    - name: Raise the format level
      ansible.builtin.import_role:
        name: assetmanagerd.cluster.assetmanagerd
        tasks_from: format_level
