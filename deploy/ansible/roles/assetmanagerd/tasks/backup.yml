---
- name: Make a backup in the cluster's own place
  ansible.builtin.command: assetmanagerd backup create
  environment: "{{ assetmanagerd__cli }}"
  changed_when: true
  when: assetmanagerd_backup_to | length == 0

- name: Make a backup for the controller
  when: assetmanagerd_backup_to | length > 0
  block:
    - name: Make a place for it
      ansible.builtin.tempfile:
        state: directory
        prefix: assetmanagerd-backup-
      register: assetmanagerd__place

    - name: Make the backup
      ansible.builtin.command: assetmanagerd backup create --to {{ assetmanagerd__place.path }}/backup.tar.gz
      environment: "{{ assetmanagerd__cli }}"
      changed_when: true

    - name: Fetch it
      ansible.builtin.fetch:
        src: "{{ assetmanagerd__place.path }}/backup.tar.gz"
        dest: "{{ assetmanagerd_backup_to }}"
        flat: true
      register: assetmanagerd__fetched

    - name: Keep it from other users
      ansible.builtin.file:
        path: "{{ assetmanagerd__fetched.dest }}"
        mode: "0600"
      delegate_to: localhost
      vars:
        ansible_become: false
  always:
    - name: Clear the place
      ansible.builtin.file:
        path: "{{ assetmanagerd__place.path }}"
        state: absent
      when: assetmanagerd__place.path is defined
