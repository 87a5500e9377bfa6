---
# Only now does a new host have the program and its certificates.
- name: See that the cluster is lost
  ansible.builtin.import_tasks: lost.yml
  when: not assetmanagerd__running

- name: Make a place for the backup
  ansible.builtin.file:
    path: /var/cache/assetmanagerd
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Copy the backup
  ansible.builtin.copy:
    src: "{{ assetmanagerd_restore_from }}"
    dest: /var/cache/assetmanagerd/restore.tar.gz
    owner: root
    group: assetmanagerd
    mode: "0640"
  when: assetmanagerd_restore_from | length > 0 and '://' not in assetmanagerd_restore_from

- name: Read the backup from end to end
  ansible.builtin.command: "{{ assetmanagerd__as_node }} backup verify {{ assetmanagerd__backup | quote }}"
  changed_when: false
  when: assetmanagerd_restore_from | length > 0

- name: Stop the node
  ansible.builtin.systemd:
    name: assetmanagerd.service
    state: stopped

- name: Keep that it does not run any more
  ansible.builtin.import_tasks: running.yml

- name: Set the former data aside
  ansible.builtin.shell: |
    set -eu
    cd {{ assetmanagerd_data_dir | quote }}
    aside={{ assetmanagerd_data_dir | quote }}.lost-$(date --utc +%Y%m%dT%H%M%SZ)
    [ -n "$(ls -A --ignore=prepared)" ] || exit 0
    mkdir -m 0700 "$aside"
    find . -mindepth 1 -maxdepth 1 ! -name prepared -exec mv -t "$aside" {} +
    echo "$aside"
  register: assetmanagerd__aside
  changed_when: assetmanagerd__aside.stdout | length > 0

# Voters found the restored cluster; listeners join it with nothing.
- name: Restore the backup
  ansible.builtin.command: "{{ assetmanagerd__as_node }} backup restore {{ assetmanagerd_restore_options }} {{ assetmanagerd__backup | quote }}"
  changed_when: true
  when: assetmanagerd__is_voter and assetmanagerd_restore_from | length > 0
