---
# What nodes and agents need before the package.
- name: Fetch the lists of packages on a host without Java  # noqa: command-instead-of-module
  ansible.builtin.command:
    cmd: apt-get update
    creates: /usr/bin/java
  # The installation says what it lacks.
  failed_when: false
  when: not assetmanagerd__running

- name: Install the library with which Ansible asks apt  # noqa: command-instead-of-module
  ansible.builtin.shell:
    cmd: apt-get install --yes python3-apt || { apt-get update; apt-get install --yes python3-apt; }
    creates: /usr/lib/python3/dist-packages/apt
  environment:
    DEBIAN_FRONTEND: noninteractive
  register: assetmanagerd__apt

- name: Install further packages
  ansible.builtin.apt:
    name: "{{ assetmanagerd_extra_packages }}"
  when: assetmanagerd_extra_packages | length > 0 and not assetmanagerd__lacks_apt

- name: Put caches and VM directories on XFS
  when: (assetmanagerd_xfs_device ~ assetmanagerd_xfs_size) | length > 0
  block:
    - name: Install the tools of XFS
      ansible.builtin.apt:
        name: xfsprogs
      when: not assetmanagerd__lacks_apt

    - name: Make and mount XFS; a new device is first read to its end, to see that it is empty
      ansible.builtin.command:
        cmd: bash
        stdin: "{{ lookup('ansible.builtin.file', 'xfs') }}"
      environment:
        DIRECTORY: "{{ assetmanagerd_files_dir }}"
        DEVICE: "{{ assetmanagerd_xfs_device }}"
        FILE: "{{ assetmanagerd_xfs_file }}"
        SIZE: "{{ assetmanagerd_xfs_size }}"
        DRY: "{{ ansible_check_mode }}"
      register: assetmanagerd__xfs
      changed_when: "'changed' in assetmanagerd__xfs.stdout"
      check_mode: false
