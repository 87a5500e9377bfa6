---
# A node takes up files that have changed by itself.
- name: Install the node's certificate
  ansible.builtin.copy:
    src: "{{ assetmanagerd_tls_source }}/{{ item.from }}"
    dest: "{{ assetmanagerd__etc }}/tls/{{ item.to }}"
    owner: root
    group: assetmanagerd
    mode: "0640"
  diff: false
  when: not assetmanagerd__managed
  notify: See that the node takes up its certificates
  loop:
    - {from: ca.crt, to: ca.crt}
    - {from: "{{ assetmanagerd_node_id }}.key", to: node.key}
    - {from: "{{ assetmanagerd_node_id }}.crt", to: node.crt}
  loop_control:
    label: "{{ item.to }}"

- name: Install the operator's certificate
  ansible.builtin.copy:
    src: "{{ assetmanagerd_tls_source }}/{{ item }}"
    dest: "{{ assetmanagerd__etc }}/operator/{{ item }}"
    owner: root
    group: root
    mode: "0600"
  diff: false
  when: not assetmanagerd__managed
  loop:
    - operator.key
    - operator.crt

- name: Issue the certificates
  when: assetmanagerd__managed
  block:
    - name: Issue the node's certificate
      ansible.builtin.import_tasks: issue.yml
      notify: See that the node takes up its certificates
      vars:
        assetmanagerd__certificate:
          file: "{{ assetmanagerd__etc }}/tls/node"
          group: assetmanagerd
          id: "{{ assetmanagerd_node_id }}"
          kind: nodes
          serves: true

    - name: Issue the certificate with which the playbooks call the cluster
      ansible.builtin.import_tasks: issue.yml
      vars:
        assetmanagerd__certificate:
          file: "{{ assetmanagerd__etc }}/operator/operator"
          ca: "{{ assetmanagerd__etc }}/tls/ca.crt"
          id: "{{ assetmanagerd_node_id }}"
          kind: operators
