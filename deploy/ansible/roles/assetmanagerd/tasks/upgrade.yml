---
# One node: nothing where its program and its configuration are what is wanted, and it has them.
- name: Ask whether the node runs
  ansible.builtin.import_tasks: running.yml

- name: Compare the package
  ansible.builtin.import_tasks: package.yml

# The node has its jars open, and goes on with them. The new program checks the new configuration.
- name: Install the package
  ansible.builtin.include_tasks: unpack.yml
  when:
    - not ansible_check_mode
    - assetmanagerd__other_package

- name: Configure the node
  ansible.builtin.import_tasks: configure.yml

- name: Look for what is newer than the node's process
  ansible.builtin.shell: |
    started=$(LC_ALL=C TZ=UTC systemctl show --property ExecMainStartTimestamp --value assetmanagerd.service)
    seconds=$(date --date "${started:-1970-01-01}" +%s)
    # Some may be missing.
    find {{ assetmanagerd__env_file | quote }} {{ assetmanagerd__paths_file | quote }} /var/lib/dpkg/info/assetmanagerd.list \
      {{ assetmanagerd__next_store_file | quote }} -newermt "@$((seconds + 1))" || true
  register: assetmanagerd__newer
  changed_when: false
  check_mode: false

- name: Change the node's program
  ansible.builtin.include_tasks: restart.yml
  when:
    - not ansible_check_mode
    - assetmanagerd__other_package or assetmanagerd__newer.stdout | length > 0 or not assetmanagerd__running or crashes
  vars:
    # Its process is always newer than its files.
    crashes: "{{ assetmanagerd__service.status.ActiveState == 'activating' and assetmanagerd__service.status.NRestarts | int > 0 }}"
