---
# With assetmanagerd__without set to "--without NODE": whether that node may be taken down. Else: whether all is well.
- name: See that the cluster can go on
  ansible.builtin.command: "assetmanagerd cluster upgrade-check --wait 2m --timeout 3m {{ assetmanagerd__without | default('') }}"
  environment: "{{ assetmanagerd__cli }}"
  register: assetmanagerd__gate
  changed_when: false
  check_mode: false
