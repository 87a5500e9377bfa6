---
- name: Install the package
  ansible.builtin.apt:
    deb: "{{ (assetmanagerd_package_file | length > 0) | ternary('/var/cache/assetmanagerd/assetmanagerd.deb', omit) }}"
    name: "{{ (assetmanagerd_package_file | length > 0) | ternary(omit, assetmanagerd__package_name) }}"
    allow_downgrade: "{{ assetmanagerd_package_version | length > 0 }}"
    # The role's own file is the one that counts.
    dpkg_options: force-confold,force-confdef
  when: assetmanagerd__package is not skipped

- name: Install another package of the same version
  ansible.builtin.command: dpkg --install --force-confold --force-confdef /var/cache/assetmanagerd/assetmanagerd.deb
  changed_when: true
  when: assetmanagerd__contents.stdout | default('') | length > 0
