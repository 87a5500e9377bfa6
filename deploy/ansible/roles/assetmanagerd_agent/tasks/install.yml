---
- name: Get the host ready
  ansible.builtin.import_role:
    name: assetmanagerd.cluster.assetmanagerd
    tasks_from: host

# A running agent has its jars open, and goes on with them.
- name: Install the package
  ansible.builtin.import_role:
    name: assetmanagerd.cluster.assetmanagerd
    tasks_from: unpack
  when:
    - assetmanagerd__other_package
    - assetmanagerd_agent__upgrade or not assetmanagerd__running

- name: Leave an agent that runs with its program
  ansible.builtin.debug:
    msg: "{{ assetmanagerd_agent_host_id }} runs another package than is wanted here; the playbook assetmanagerd.cluster.upgrade changes it"
  when:
    - assetmanagerd__other_package
    - assetmanagerd__running and not assetmanagerd_agent__upgrade
