---
# systemd passes a stop on along these properties, but not the start that follows. VMs that are children of such a unit end with it.
- name: Ask which running units would stop with the service
  ansible.builtin.shell: |
    set -euf
    units=$(systemctl show --value --property=RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo {{ assetmanagerd__unit }})
    for unit in $units; do
      state=$(systemctl show --value --property=ActiveState -- "$unit")
      [ "$state" = inactive ] || [ "$state" = failed ] || printf '%s\n' "$unit"
    done
  register: assetmanagerd__dependents
  changed_when: false
  check_mode: false

- name: See that no other unit stops with the service
  ansible.builtin.assert:
    that: assetmanagerd__dependents.stdout_lines | length == 0
    fail_msg: >-
      On {{ inventory_hostname }}, a stop of the {{ 'agent' if 'agent' in assetmanagerd__unit else 'node' }} also stops
      {{ assetmanagerd__dependents.stdout_lines | unique | join(', ') }}.
      Nothing was stopped there. Replace Requires=, Requisite=, BindsTo= or PartOf= by Wants={{ assetmanagerd__unit }}:
      "systemctl edit --full UNIT". The unit need not restart.
    quiet: true
