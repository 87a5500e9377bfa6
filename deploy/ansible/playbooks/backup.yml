---
# Where the cluster keeps its backups, or with -e assetmanagerd_backup_to=FILE on the controller.
- name: Make a backup
  hosts: "{{ assetmanagerd_group | default('assetmanagerd') }}"
  become: true
  gather_facts: false
  tasks:
    - name: Choose a node that answers
      ansible.builtin.import_role:
        name: assetmanagerd.cluster.assetmanagerd
        tasks_from: one_node

    - name: Make a backup
      ansible.builtin.import_role:
        name: assetmanagerd.cluster.assetmanagerd
        tasks_from: backup
