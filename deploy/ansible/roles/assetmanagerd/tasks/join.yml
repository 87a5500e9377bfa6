---
# The node remembers that it has joined, so these options are for its first start alone.
- name: Make a place for options of this start
  ansible.builtin.file:
    path: /run/systemd/system/assetmanagerd.service.d
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Let the node join at its first start
  ansible.builtin.copy:
    content: |
      [Service]
      Environment="UNKEY_ASSETMANAGERD_CLUSTER_JOIN={{ assetmanagerd__other_endpoints }}"
      Environment="UNKEY_ASSETMANAGERD_CLUSTER_JOIN_AS={{ assetmanagerd__join_as | default(assetmanagerd__role) }}"
    dest: /run/systemd/system/assetmanagerd.service.d/join.conf
    owner: root
    group: root
    mode: "0644"

- name: Start the node for the first time
  block:
    - name: Start the service
      ansible.builtin.systemd:
        name: assetmanagerd.service
        state: started
        enabled: true
        daemon_reload: true
  rescue:
    - name: Say why it does not start
      ansible.builtin.include_tasks: await.yml
