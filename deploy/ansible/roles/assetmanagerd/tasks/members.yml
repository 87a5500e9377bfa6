---
# Every voter of the inventory votes, somebody leads, and nobody is silent or far behind.
- name: Wait until all voters are members and have caught up
  ansible.builtin.command: assetmanagerd cluster members -o json --timeout 20s
  environment: "{{ assetmanagerd__cli }}"
  register: assetmanagerd__members
  changed_when: false
  check_mode: false
  until: >-
    assetmanagerd__members.rc == 0
    and assetmanagerd__voter_ids | difference(voters | map(attribute='nodeId')) | length == 0
    and voters | map(attribute='matchIndex') | map('int') | min >= (answer.commitIndex | int) - 1000
    and voters | rejectattr('leader') | map(attribute='lastContactMillis') | map('int') | select('lt', 0) | length == 0
    and voters | rejectattr('leader') | map(attribute='lastContactMillis') | map('int') | select('ge', 5000) | length == 0
  retries: 60
  delay: 2
  vars:
    answer: "{{ assetmanagerd__members.stdout | default('{}', true) | from_json }}"
    voters: "{{ answer.members | default([]) | selectattr('role', 'equalto', 'voter') }}"
