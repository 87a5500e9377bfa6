---
# The proxy serves until the agent does, and goes on if the agent cannot.
- name: Take the port over from the proxy
  vars:
    socket_file: /run/systemd/system/assetmanagerd-agent.socket.d/take-port.conf
    proxy_file: /run/systemd/system/assetmanagerd-proxy.service.d/take-port.conf
  block:
    - name: Try the agent at an address that nobody calls
      ansible.builtin.shell: |
        set -e
        mkdir -p {{ socket_file | dirname }}
        printf '[Socket]\nListenStream=\nListenStream=127.0.0.2:{{ assetmanagerd_agent_port | int }}\n' >{{ socket_file }}
        systemctl stop assetmanagerd-agent.socket assetmanagerd-agent.service
        systemctl daemon-reload
        systemctl start assetmanagerd-agent.service
      changed_when: true

    - name: See that it works there
      ansible.builtin.import_tasks: connected.yml

    # HAProxy shares its port, so no connection is refused. With SIGUSR1, it lets open connections finish.
    - name: Start the agent on the proxy's port, and then stop the proxy
      ansible.builtin.shell: |
        set -e
        mkdir -p {{ proxy_file | dirname }}
        printf '[Service]\nKillSignal=SIGUSR1\nTimeoutStopSec=10s\n' >{{ proxy_file }}
        printf '[Socket]\nReusePort=yes\n' >{{ socket_file }}
        systemctl stop assetmanagerd-agent.socket assetmanagerd-agent.service
        systemctl daemon-reload
        systemctl start assetmanagerd-agent.service
        systemctl disable --now assetmanagerd-proxy.service
        systemctl reset-failed assetmanagerd-proxy.service || true
      changed_when: true
  always:
    - name: Leave the port to one of them
      ansible.builtin.shell: |
        if systemctl --quiet is-active assetmanagerd-proxy.service; then
          systemctl stop assetmanagerd-agent.socket assetmanagerd-agent.service
        fi
        rm -f {{ socket_file }} {{ proxy_file }}
        systemctl daemon-reload
      changed_when: true
