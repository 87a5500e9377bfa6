---
- name: Ask whether the cluster still lives
  ansible.builtin.command: assetmanagerd cluster members --timeout 20s
  environment: "{{ assetmanagerd__cli }}"
  register: assetmanagerd__cluster
  changed_when: false
  # 3: nobody leads. 7: no answer in time.
  failed_when: assetmanagerd__cluster.rc not in [3, 7] and not assetmanagerd_restore_over_living | bool
