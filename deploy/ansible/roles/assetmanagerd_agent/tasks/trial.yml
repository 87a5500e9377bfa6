---
# Prepares a small asset through every agent, at the URL for metald. It leaves nothing behind, so it reports no change.
- name: Ask which names of loopback the agent's certificate has
  ansible.builtin.shell: |
    openssl x509 -noout -in "$FILE" -checkip 127.0.0.1 || true
    openssl x509 -noout -in "$FILE" -checkhost localhost || true
  environment:
    FILE: "{{ assetmanagerd_agent__options.TLS_CERT_FILE | default('') }}"
  register: assetmanagerd_agent__names
  changed_when: false
  when: assetmanagerd__tls == 'file'

- name: See that metald can accept the agent's certificate
  ansible.builtin.assert:
    that: "'does match' in assetmanagerd_agent__names.stdout"
    fail_msg: "The certificate of {{ assetmanagerd_agent_host_id }} must have the alternative name IP:127.0.0.1, which metald calls."
    quiet: true
  when: assetmanagerd__tls == 'file'

- name: Choose a node that answers
  ansible.builtin.import_tasks: choose_node.yml

- name: Try the agents
  vars:
    as_operator: "{{ assetmanagerd__cli | combine({'ASSETMANAGERD_ENDPOINTS': assetmanagerd_agent__nodes.values() | join(',')}) }}"
    asset: "{{ assetmanagerd_agent__upload.stdout_lines[0] }}"
    target: "{{ assetmanagerd_agent__options.PREPARE_ROOTS | split(',') | first | trim }}/{{ asset }}"
    lacks_address: "{{ '127.0.0.1 does NOT' in assetmanagerd_agent__names.stdout | default('') }}"
    url: "http{{ '' if assetmanagerd__tls == 'disabled' else 's' }}://{{ 'localhost' if lacks_address else '127.0.0.1' }}:{{ assetmanagerd_agent_port }}"
    is_open: "{{ assetmanagerd__tls == 'disabled' or assetmanagerd__tls == 'file' and assetmanagerd_agent__options.ALLOW_ANONYMOUS | default(false) | bool }}"
    wants_signatures: "{{ 'SIGNATURE_POLICY_FILE' in assetmanagerd_agent__options }}"
    prepared: "{{ assetmanagerd_agent__call.status | default(0) == 200 or assetmanagerd_agent__command.rc | default(1) == 0 }}"
  block:
    # A disk image, because metald would boot the newest kernel.
    - name: Upload a small asset
      ansible.builtin.shell: |
        set -eu
        file=$(mktemp)
        trap 'rm -f "$file"' EXIT
        id=ansible-trial-$(cat /proc/sys/kernel/random/uuid)
        echo "$id"
        echo "$id" >"$file"
        assetmanagerd asset upload "$file" --type disk-image --id "$id" --name "$id"
      environment: "{{ as_operator }}"
      delegate_to: "{{ assetmanagerd_agent__node }}"
      run_once: true
      register: assetmanagerd_agent__upload
      changed_when: false
      failed_when: assetmanagerd_agent__upload.rc != 0 and not wants_signatures

    - name: Prepare it as metald does, without a certificate
      ansible.builtin.uri:
        url: "{{ url }}/asset.v1.AssetManagerService/PrepareAssets"
        method: POST
        body_format: json
        body: {assetIds: ["{{ asset }}"], targetPath: "{{ target }}"}
        ca_path: "{{ assetmanagerd_agent__options.TLS_CA_FILE | default(omit) }}"
        use_proxy: false
        # An operator's own policy may refuse this caller, or what is not signed.
        status_code: "{{ [200] + ([] if assetmanagerd__managed else [401, 403]) + ([400, 403, 412] if wants_signatures else []) }}"
      register: assetmanagerd_agent__call
      when: assetmanagerd_agent__upload.rc == 0 and is_open

    # Root needs no identity on a host that is no node, so a failure is only told.
    - name: Prepare it with root's SPIFFE identity
      ansible.builtin.command: assetmanagerd asset prepare {{ asset }} --target {{ target | quote }} --endpoint {{ url }} --timeout 30s
      environment: "{{ as_operator }}"
      register: assetmanagerd_agent__command
      changed_when: false
      failed_when: false
      when: assetmanagerd_agent__upload.rc == 0 and assetmanagerd__tls == 'spiffe'

    - name: See that it has arrived
      ansible.builtin.command: grep --recursive --line-regexp {{ asset }} {{ target | quote }}
      changed_when: false
      when: prepared

    - name: Keep what metald needs
      ansible.builtin.set_fact:
        assetmanagerd_agent__advice:
          - "{{ 'An asset was prepared through this agent.' if prepared else 'NO ASSET WAS PREPARED through this agent: ' ~ reason }}"
          - "{{ 'Its certificate lacks IP:127.0.0.1, so metald must call localhost.' if lacks_address else '' }}"
          - UNKEY_METALD_ASSETMANAGER_ENDPOINT={{ url }}
          - UNKEY_METALD_JAILER_CHROOT_DIR={{ target | dirname }}
          - UNKEY_METALD_TLS_MODE={{ assetmanagerd__tls }}
      vars:
        reason: >-
          {{ assetmanagerd_agent__upload.stderr if assetmanagerd_agent__upload.rc != 0 else assetmanagerd_agent__command.stderr
             | default(assetmanagerd_agent__call.json.message) | default('it takes no callers without a certificate, such as metald') }}
  always:
    - name: Remove its directory
      ansible.builtin.file:
        path: "{{ target }}"
        state: absent
      changed_when: false
      when: assetmanagerd_agent__upload.rc | default(1) == 0

    - name: Delete the asset
      ansible.builtin.command: assetmanagerd asset delete {{ asset }} --now --force
      environment: "{{ as_operator }}"
      delegate_to: "{{ assetmanagerd_agent__node }}"
      run_once: true
      changed_when: false
      when: assetmanagerd_agent__upload.rc | default(1) == 0

- name: Say what metald needs
  ansible.builtin.debug:
    msg: "{{ assetmanagerd_agent__advice | select | list + (files if assetmanagerd__managed else []) }}"
  vars:
    files:
      - UNKEY_METALD_TLS_CA_FILE={{ assetmanagerd_agent_client_dir }}/ca.crt
      - UNKEY_METALD_TLS_CERT_FILE={{ assetmanagerd_agent_client_dir }}/client.crt
      - UNKEY_METALD_TLS_KEY_FILE={{ assetmanagerd_agent_client_dir }}/client.key
