---
# Makes or renews a certificate, whose key never leaves its host. Afterwards, assetmanagerd__request is changed if it was due.
# In assetmanagerd__certificate:
#   file       its path without .crt and .key
#   ca         where the authority's certificate goes, if not beside it
#   group      who may read the key besides its owner
#   id, kind   it is named ID.KIND.assetmanagerd.internal
#   serves     whether it also names the host's address and loopback
- name: See whether a certificate is due, for {{ assetmanagerd__certificate.kind }}
  ansible.builtin.command:
    cmd: bash
    stdin: "{{ lookup('ansible.builtin.file', 'request') }}"
  environment:
    FILE: "{{ assetmanagerd__certificate.file }}"
    CA_FILE: "{{ assetmanagerd__certificate_ca }}"
    AUTHORITY: "{{ assetmanagerd__authority }}"
    NAMES: "{{ assetmanagerd__certificate_names }}"
    DAYS_LEFT: "{{ 20000 if assetmanagerd__renew_all | default(false) else assetmanagerd_renew_days | int }}"
    DRY: "{{ ansible_check_mode }}"
  register: assetmanagerd__request
  changed_when: assetmanagerd__request.stdout | length > 0
  check_mode: false

- name: Issue the certificate
  when:
    - not ansible_check_mode
    - assetmanagerd__request.stdout | length > 0
  block:
    - name: Sign it on the control machine
      ansible.builtin.command:
        cmd: bash
        stdin: "{{ lookup('ansible.builtin.file', 'sign') }}"
      environment:
        DIRECTORY: "{{ assetmanagerd__authority_dir }}"
        MAY_FOUND: "{{ assetmanagerd__certificate.kind == 'nodes' and assetmanagerd__voters is subset(ansible_play_batch) }}"
        REQUEST: "{{ assetmanagerd__request.stdout }}"
        NAMES: "{{ assetmanagerd__certificate_names }}"
        START: "{{ '%y%m%d%H%M%SZ' | strftime(now().timestamp() - 3600, utc=true) }}"
        DAYS: "{{ assetmanagerd_certificate_days | int }}"
      delegate_to: localhost
      vars:
        ansible_become: false
      # The first one makes the authority.
      throttle: 1
      register: assetmanagerd__signed
      changed_when: true

    - name: Install it
      ansible.builtin.shell: |
        set -eu
        umask 022
        [ ! -e "$FILE.crt" ] || cat "$FILE.crt"
        echo "$AUTHORITY" >"$CA_FILE.new"
        echo "$CERTIFICATE" >"$FILE.crt.new"
        if [ -n "$GROUP" ]; then
          chgrp "$GROUP" "$FILE.key.new"
          chmod 640 "$FILE.key.new"
        fi
        for file in "$CA_FILE" "$FILE.key" "$FILE.crt"; do
          if cmp -s "$file.new" "$file"; then rm "$file.new"; else mv "$file.new" "$file"; fi
        done
      environment:
        FILE: "{{ assetmanagerd__certificate.file }}"
        CA_FILE: "{{ assetmanagerd__certificate_ca }}"
        GROUP: "{{ assetmanagerd__certificate.group | default('') }}"
        AUTHORITY: "{{ assetmanagerd__authority }}"
        CERTIFICATE: "{{ assetmanagerd__signed.stdout }}"
      changed_when: true
      register: assetmanagerd__installed

    - name: Keep the former certificate, to revoke it
      ansible.builtin.set_fact:
        assetmanagerd__replaced: "{{ assetmanagerd__replaced | default([]) + [assetmanagerd__installed.stdout] }}"
      when: assetmanagerd_revoke_replaced | bool and assetmanagerd__certificate.kind != 'nodes'
