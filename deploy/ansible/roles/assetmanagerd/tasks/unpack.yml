---
- name: Say what a dry run leaves out
  ansible.builtin.debug:
    msg: The package would be installed.
  changed_when: true
  when: ansible_check_mode

- name: Install the package
  ansible.builtin.apt:
    deb: "{{ (assetmanagerd_package_file | length > 0) | ternary(assetmanagerd__package_copy, omit) }}"
    name: "{{ (assetmanagerd_package_file | length > 0) | ternary(omit, assetmanagerd__package_name) }}"
    allow_downgrade: "{{ assetmanagerd_package_version | length > 0 }}"
    # The role's own file is the one that counts.
    dpkg_options: force-confold,force-confdef
  when: not ansible_check_mode

- name: Install another package of the same version
  ansible.builtin.command: dpkg --install --force-confold --force-confdef {{ assetmanagerd__package_copy }}
  changed_when: true
  when: assetmanagerd__preflight.same_version
