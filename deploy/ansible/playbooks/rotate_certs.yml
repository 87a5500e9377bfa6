---
# Proxies first: with an authority that they do not know yet, they would take all nodes for down.
- name: Replace the proxies' certificates
  hosts: "{{ assetmanagerd_proxy_group | default('assetmanagerd_proxy' if 'assetmanagerd_proxy' in groups else '!all') }}"
  become: true
  gather_facts: false
  vars:
    assetmanagerd__renew_all: true
  tasks:
    - name: Replace the proxy's certificates
      ansible.builtin.import_role:
        name: assetmanagerd.cluster.assetmanagerd_proxy
        tasks_from: certificates
      when: assetmanagerd_proxy_tls

# Before the nodes for the same reason.
- name: Replace the agents' certificates
  hosts: "{{ assetmanagerd_agent_group | default('assetmanagerd_agent' if 'assetmanagerd_agent' in groups else '!all') }}"
  become: true
  serial: [1, 25%]
  max_fail_percentage: 0
  gather_facts: false
  vars:
    assetmanagerd__renew_all: true
  tasks:
    - name: Replace the agent's certificates
      ansible.builtin.import_role:
        name: assetmanagerd.cluster.assetmanagerd_agent
        tasks_from: rotate
      when: assetmanagerd__tls == 'file'

# Nodes take up new certificates by themselves; no restart, no connection is cut. One at a time, so that a bad one does no harm.
- name: Replace the certificates
  hosts: "{{ assetmanagerd_group | default('assetmanagerd') }}"
  become: true
  serial: 1
  max_fail_percentage: 0
  gather_facts: false
  vars:
    assetmanagerd__renew_all: true
  tasks:
    - name: Replace the node's certificates
      ansible.builtin.import_role:
        name: assetmanagerd.cluster.assetmanagerd
        tasks_from: rotate
