---
- name: Ask whether the agent runs
  ansible.builtin.import_role:
    name: assetmanagerd.cluster.assetmanagerd
    tasks_from: running
  vars:
    assetmanagerd__unit: assetmanagerd-agent.service

- name: Install the certificates
  ansible.builtin.import_tasks: certificates.yml

# It looks at its files every two seconds.
- name: See that the agent takes up its certificates
  ansible.builtin.shell: |
    cd {{ assetmanagerd_agent__etc | quote }}
    newest=agent.crt
    for file in agent.key ca.crt; do [ "$newest" -nt "$file" ] || newest=$file; done
    journalctl --unit assetmanagerd-agent.service --since "@$(stat --format %Y "$newest")" --no-pager --output cat
  register: assetmanagerd_agent__journal
  changed_when: false
  until: "'replaced: this ' in assetmanagerd_agent__journal.stdout"
  retries: 15
  delay: 2
  when:
    - not ansible_check_mode
    - assetmanagerd__running
    - assetmanagerd_agent__certificates is changed or assetmanagerd__request is changed
