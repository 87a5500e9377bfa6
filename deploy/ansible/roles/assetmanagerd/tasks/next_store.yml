---
- name: Make the directory of the next store
  ansible.builtin.command:
    argv: [install, --directory, --owner=assetmanagerd, --group=assetmanagerd, "{{ assetmanagerd_next_store.LOCAL_STORAGE_PATH }}"]
    creates: "{{ assetmanagerd_next_store.LOCAL_STORAGE_PATH }}"
  when: "'LOCAL_STORAGE_PATH' in assetmanagerd_next_store"

- name: Write the options of the next store
  ansible.builtin.template:
    src: next-store.env.j2
    dest: "{{ assetmanagerd__next_store_file }}"
    owner: root
    group: assetmanagerd
    mode: "0640"
  no_log: true
  notify: Say that a restart is due
