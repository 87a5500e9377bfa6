---
- name: Install the authority
  ansible.builtin.copy:
    src: "{{ assetmanagerd_proxy_tls_source }}/ca.crt"
    dest: /etc/assetmanagerd-proxy/ca.crt
    owner: root
    group: root
    mode: "0600"
  notify: Reload the proxy
  when: assetmanagerd_tls_mode | default('') != 'managed'

# HAProxy wants both in one file.
- name: Install the certificate for health checks
  ansible.builtin.copy:
    content: |
      {{ lookup('ansible.builtin.file', assetmanagerd_proxy_tls_source ~ '/proxy.crt') }}
      {{ lookup('ansible.builtin.file', assetmanagerd_proxy_tls_source ~ '/proxy.key') }}
    dest: /etc/assetmanagerd-proxy/proxy.pem
    owner: root
    group: root
    mode: "0600"
  no_log: true
  notify: Reload the proxy
  when: assetmanagerd_tls_mode | default('') != 'managed'

- name: Issue the certificate for health checks
  when: assetmanagerd_tls_mode | default('') == 'managed'
  block:
    - name: Issue the certificate
      ansible.builtin.include_role:
        name: assetmanagerd.cluster.assetmanagerd
        tasks_from: issue
      vars:
        assetmanagerd__certificate: {file: /etc/assetmanagerd-proxy/proxy, id: "{{ inventory_hostname }}", kind: proxies}

    - name: Put it into one file with its key  # noqa: risky-shell-pipe
      ansible.builtin.shell: |
        set -e
        umask 077
        cd /etc/assetmanagerd-proxy
        if ! cat proxy.crt proxy.key | cmp -s - proxy.pem; then
          cat proxy.crt proxy.key >proxy.pem
          echo changed
        fi
      register: assetmanagerd_proxy__joined
      changed_when: "'changed' in assetmanagerd_proxy__joined.stdout"
      notify: Reload the proxy
