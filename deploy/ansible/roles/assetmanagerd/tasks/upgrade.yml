---
# One node: nothing where its program and its configuration are what is wanted, and it has them.
- name: Ask whether the node runs
  ansible.builtin.import_tasks: running.yml

# The node has its jars open, and goes on with them.
- name: Install the package
  ansible.builtin.include_tasks: unpack.yml
  when: assetmanagerd__other_package

- name: Configure the node
  ansible.builtin.import_tasks: configure.yml

- name: Look for what is newer than the node's process
  assetmanagerd.cluster.outdated:
    unit: assetmanagerd.service
    files: ["{{ assetmanagerd__env_file }}", "{{ assetmanagerd__paths_file }}", "{{ assetmanagerd__next_store_file }}"]
  register: assetmanagerd__newer

- name: Change the node's program
  ansible.builtin.include_tasks: restart.yml
  when:
    - not ansible_check_mode
    - assetmanagerd__other_package or assetmanagerd__newer.reasons | length > 0 or not assetmanagerd__running or crashes
  vars:
    # Its process is always newer than its files.
    crashes: "{{ assetmanagerd__service.status.ActiveState == 'activating' and assetmanagerd__service.status.NRestarts | int > 0 }}"
