---
- name: Install the agent's certificate
  ansible.builtin.copy:
    src: "{{ assetmanagerd_tls_source }}/{{ item.from }}"
    dest: "{{ assetmanagerd_agent__etc }}/{{ item.to }}"
    owner: root
    group: assetmanagerd-agent
    mode: "0640"
  diff: false
  register: assetmanagerd_agent__certificates
  loop:
    - {from: ca.crt, to: ca.crt}
    - {from: "{{ assetmanagerd_agent_host_id }}.key", to: agent.key}
    - {from: "{{ assetmanagerd_agent_host_id }}.crt", to: agent.crt}
  loop_control:
    label: "{{ item.to }}"
