---
- name: Get the host ready
  ansible.builtin.import_tasks: host.yml

- name: Find out whether there is something to install
  ansible.builtin.import_tasks: package.yml

- name: Install the package where no node runs
  ansible.builtin.import_tasks: unpack.yml
  when: not assetmanagerd__running

- name: Leave a node that runs with its program
  ansible.builtin.debug:
    msg: "{{ assetmanagerd_node_id }} runs another package than is wanted here; the playbook assetmanagerd.cluster.upgrade changes it"
  when:
    - assetmanagerd__running
    - assetmanagerd__other_package
