---
# On the host of a node, only an upgrade changes the package from here on.
- name: Try the package and the options
  ansible.builtin.import_role:
    name: assetmanagerd.cluster.assetmanagerd
    tasks_from: check
  vars:
    assetmanagerd__of_node: false
    assetmanagerd__installs: "{{ assetmanagerd_agent__upgrade or not (assetmanagerd__running or assetmanagerd_agent__is_node) }}"
