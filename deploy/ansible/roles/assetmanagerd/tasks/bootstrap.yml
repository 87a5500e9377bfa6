---
- name: Look for the data of this node
  ansible.builtin.stat:
    path: "{{ assetmanagerd_data_dir }}/{{ item }}"
  register: assetmanagerd__data
  loop: [node.json, founding.json]

# An empty node joins the others if they are a cluster already. Otherwise it creates one with them.
- name: Ask the other hosts for a cluster
  ansible.builtin.command: assetmanagerd cluster members --timeout 20s
  environment: "{{ assetmanagerd__others }}"
  register: assetmanagerd__cluster
  changed_when: false
  # 3: nobody is there, or nobody leads.
  failed_when: assetmanagerd__cluster.rc not in [0, 3]
  when:
    - not assetmanagerd__running
    - not assetmanagerd__alone
    - not assetmanagerd__bare
    - assetmanagerd__data.results | map(attribute='stat.exists') | select | length == 0

# A program without this command exits with 2. The node itself reports a store that it cannot read.
- name: Ask whether the store belongs to a cluster
  ansible.builtin.command: "{{ assetmanagerd__as_node }} node check-store"
  register: assetmanagerd__store
  changed_when: false
  failed_when: false
  when:
    - not assetmanagerd__running
    - not assetmanagerd__restores
    - not ansible_check_mode
    - assetmanagerd__cluster.rc | default(3) == 3
    - assetmanagerd__data.results | map(attribute='stat.exists') | select | length == 0

- name: See that no new cluster is founded over the store of another
  ansible.builtin.assert:
    that: assetmanagerd__store.rc | default(0) != 5
    fail_msg: >-
      {{ assetmanagerd_node_id }} is empty and finds no cluster, but {{ assetmanagerd__store.stdout | default('') }}.
      If its nodes are only down, start them. If they are lost, run the playbook assetmanagerd.cluster.restore.
      A new cluster needs a store of its own.
    quiet: true

- name: Join the cluster
  ansible.builtin.include_tasks: join.yml
  when: assetmanagerd__cluster.rc | default(3) == 0

# All together: founders wait for each other.
- name: Start the node
  ansible.builtin.systemd:
    name: assetmanagerd.service
    state: started
    enabled: true
    daemon_reload: true
    no_block: true
  when:
    - not assetmanagerd__bare
    - assetmanagerd__is_voter or assetmanagerd__cluster.rc | default(0) == 0

- name: Wait for the founders, before listeners wait for them in vain
  ansible.builtin.include_tasks: await.yml
  when:
    - not ansible_check_mode
    - assetmanagerd__is_voter

# Listeners found nothing: they join when there is somebody who leads.
- name: Join the new cluster as a listener
  when:
    - not assetmanagerd__is_voter
    - assetmanagerd__cluster.rc | default(0) == 3
  block:
    - name: Wait for the founders
      ansible.builtin.command: assetmanagerd cluster members --timeout 20s
      environment: "{{ assetmanagerd__others }}"
      register: assetmanagerd__founded
      changed_when: false
      until: assetmanagerd__founded.rc == 0
      retries: "{{ (assetmanagerd_ready_timeout / 2) | int }}"
      delay: 2

    - name: Join them
      ansible.builtin.include_tasks: join.yml
