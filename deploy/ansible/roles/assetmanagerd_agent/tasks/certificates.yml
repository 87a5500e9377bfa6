---
- name: Install the agent's certificate
  ansible.builtin.copy:
    src: "{{ assetmanagerd_tls_source }}/{{ item.from }}"
    dest: "{{ assetmanagerd_agent__etc }}/{{ item.to }}"
    owner: root
    group: assetmanagerd-agent
    mode: "0640"
  diff: false
  when: not assetmanagerd__managed
  register: assetmanagerd_agent__certificates
  loop:
    - {from: ca.crt, to: ca.crt}
    - {from: "{{ assetmanagerd_agent_host_id }}.key", to: agent.key}
    - {from: "{{ assetmanagerd_agent_host_id }}.crt", to: agent.crt}
  loop_control:
    label: "{{ item.to }}"

- name: Issue the certificates
  when: assetmanagerd__managed
  block:
    - name: Make a place for the certificate of metald
      ansible.builtin.file:
        path: "{{ assetmanagerd_agent_client_dir }}"
        state: directory
        mode: "0755"

    # Without a certificate of its own, metald ignores the authority.
    - name: Issue the certificate of metald
      ansible.builtin.import_role:
        name: assetmanagerd.cluster.assetmanagerd
        tasks_from: issue
      vars:
        assetmanagerd__certificate:
          file: "{{ assetmanagerd_agent_client_dir }}/client"
          group: "{{ assetmanagerd_agent_client_group }}"
          id: "{{ inventory_hostname }}"
          kind: clients
          serves: true

    - name: Issue the certificate of the orchestrator
      when: assetmanagerd_agent_orchestrator_group | length > 0
      block:
        - name: Make the orchestrator's group
          ansible.builtin.group:
            name: "{{ assetmanagerd_agent_orchestrator_group }}"
            system: true

        - name: Issue its certificate
          ansible.builtin.import_role:
            name: assetmanagerd.cluster.assetmanagerd
            tasks_from: issue
          vars:
            assetmanagerd__certificate:
              file: "{{ assetmanagerd_agent_client_dir }}/orchestrator"
              group: "{{ assetmanagerd_agent_orchestrator_group }}"
              id: "{{ inventory_hostname }}"
              kind: orchestrators

        # Another group must not wait for the next certificate.
        - name: Let only that group read its key
          ansible.builtin.file:
            path: "{{ assetmanagerd_agent_client_dir }}/orchestrator.key"
            group: "{{ assetmanagerd_agent_orchestrator_group }}"
            mode: "0640"
          when: not ansible_check_mode

    - name: Issue the agent's certificate
      ansible.builtin.import_role:
        name: assetmanagerd.cluster.assetmanagerd
        tasks_from: issue
      vars:
        assetmanagerd__certificate:
          file: "{{ assetmanagerd_agent__etc }}/agent"
          group: assetmanagerd-agent
          id: "{{ assetmanagerd_agent_host_id }}"
          kind: agents
          serves: true
