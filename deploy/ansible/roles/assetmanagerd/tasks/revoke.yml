---
- name: Revoke the replaced certificates  # noqa: risky-shell-pipe
  ansible.builtin.shell: |
    set -eu
    files=$(mktemp -d)
    trap 'rm -rf "$files"' EXIT
    cd "$files"
    awk '/BEGIN CERTIFICATE/ { close(file); file = ++count ".crt" } { print >file }'
    ls | xargs --max-args 1000 assetmanagerd certificate revoke
  args:
    stdin: "{{ replaced | join('\n') }}"
  environment: "{{ assetmanagerd__cli }}"
  vars:
    replaced: "{{ groups['all'] | map('extract', hostvars, 'assetmanagerd__replaced') | map('default', []) | flatten | select | unique | list }}"
  when: replaced | length > 0
  run_once: true
  changed_when: true
