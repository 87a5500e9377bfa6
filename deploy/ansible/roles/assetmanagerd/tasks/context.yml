---
- name: Let the command line of the control machine call the cluster
  delegate_to: localhost
  run_once: true
  # A dry run has made no authority.
  when: assetmanagerd__managed and assetmanagerd__authority | length > 0
  vars:
    ansible_become: false
    contexts_file: "{{ assetmanagerd_contexts_file | expanduser }}"
    before: "{{ (lookup('ansible.builtin.file', contexts_file) | from_yaml if contexts_file is file else {}) or {} }}"
    present: "{{ (before.contexts | default({}, true))[assetmanagerd_cluster_id | string] | default({}) }}"
    wanted:
      endpoint: "{{ assetmanagerd__peers | split(',') | map('split', '/') | map('last') | sort | join(',') }}"
      tls-ca: "{{ assetmanagerd__authority_dir }}/ca.crt"
      tls-cert: "{{ assetmanagerd__authority_dir }}/operator.crt"
      tls-key: "{{ assetmanagerd__authority_dir }}/operator.key"
    is_ours: "{{ not present or present['tls-cert'] | default('') == wanted['tls-cert'] }}"
  block:
    - name: Issue the operator's certificate
      ansible.builtin.import_tasks: issue.yml
      vars:
        assetmanagerd__certificate: {file: "{{ assetmanagerd__authority_dir }}/operator", id: control-machine, kind: operators}

    - name: Issue the certificate of the program that assigns VMs to hosts
      ansible.builtin.import_tasks: issue.yml
      vars:
        assetmanagerd__certificate: {file: "{{ assetmanagerd__authority_dir }}/scheduler", id: scheduler, kind: schedulers}
      when: assetmanagerd__confines

    - name: Make a place for contexts
      ansible.builtin.file:
        path: "{{ contexts_file | dirname }}"
        state: directory
        mode: "0700"
      when: contexts_file | length > 0 and contexts_file | dirname is not directory

    # It does not become the current one: commands that are meant for another cluster would go to this one.
    - name: Add the cluster's context
      ansible.builtin.copy:
        content: "{{ before | combine({'contexts': {assetmanagerd_cluster_id | string: wanted}}, recursive=true) | to_nice_yaml(indent=2) }}"
        dest: "{{ contexts_file }}"
        mode: "0600"
        follow: true
        backup: true
      when: contexts_file | length > 0 and is_ours and present != present | combine(wanted)

    - name: Say how to call the cluster
      ansible.builtin.debug:
        msg: >-
          {{ 'assetmanagerd --context %s cluster status' % assetmanagerd_cluster_id if is_ours
             else '%s has another context %s, which stays. This cluster needs: %s' % (contexts_file, assetmanagerd_cluster_id, wanted) }}
      when: contexts_file | length > 0
