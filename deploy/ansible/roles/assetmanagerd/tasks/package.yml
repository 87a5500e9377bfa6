---
# Afterwards, assetmanagerd__other_package says whether the wanted package is not the installed one.
- name: Make a place for the package
  ansible.builtin.file:
    path: /var/cache/assetmanagerd
    state: directory
    owner: root
    group: root
    mode: "0755"
  when: assetmanagerd_package_file | length > 0

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ query('ansible.builtin.first_found', places, skip=true) | first | default(assetmanagerd_package_file) }}"
    dest: /var/cache/assetmanagerd/assetmanagerd.deb
    owner: root
    group: root
    mode: "0644"
  diff: false
  vars:
    places: ["{{ assetmanagerd_package_file }}", "{{ inventory_dir | default('.', true) }}/{{ assetmanagerd_package_file }}"]
  register: assetmanagerd__copied
  when: assetmanagerd_package_file | length > 0

- name: Compare the package with what is installed
  ansible.builtin.apt:
    deb: "{{ (assetmanagerd_package_file | length > 0) | ternary('/var/cache/assetmanagerd/assetmanagerd.deb', omit) }}"
    name: "{{ (assetmanagerd_package_file | length > 0) | ternary(omit, assetmanagerd__package_name) }}"
    allow_downgrade: "{{ assetmanagerd_package_version | length > 0 }}"
  check_mode: true
  register: assetmanagerd__package
  # What a dry run has not copied cannot be compared.
  when: not (ansible_check_mode and assetmanagerd__copied is changed) and not assetmanagerd__lacks_apt

# apt looks at the version alone.
- name: Compare the contents of a package of the same version
  ansible.builtin.shell: |
    set -eu
    control=$(mktemp -d)
    trap 'rm -rf "$control"' EXIT
    dpkg-deb --control /var/cache/assetmanagerd/assetmanagerd.deb "$control"
    for file in md5sums preinst postinst prerm postrm; do
      [ "$(cat "$control/$file" 2>/dev/null)" = "$(dpkg-query --control-show assetmanagerd "$file" 2>/dev/null)" ] || echo "$file differs"
    done
  register: assetmanagerd__contents
  changed_when: assetmanagerd__contents.stdout | length > 0
  check_mode: false
  when:
    - assetmanagerd_package_file | length > 0
    - assetmanagerd__package is not skipped
    - assetmanagerd__package is not changed
