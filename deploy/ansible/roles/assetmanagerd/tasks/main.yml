---
- name: Look at the host
  ansible.builtin.import_tasks: preflight.yml
  tags: [preflight]

- name: Install the package
  ansible.builtin.import_tasks: install.yml
  tags: [install]

- name: Configure the node
  ansible.builtin.import_tasks: configure.yml
  tags: [configure]

- name: Start the node
  ansible.builtin.import_tasks: bootstrap.yml
  tags: [bootstrap]

- name: See that the cluster is well
  ansible.builtin.import_tasks: verify.yml
  tags: [verify]

- name: Give the operator a context
  ansible.builtin.import_tasks: context.yml
  tags: [configure]
