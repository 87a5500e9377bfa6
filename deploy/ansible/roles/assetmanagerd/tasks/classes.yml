---
- name: Say what takes long
  ansible.builtin.debug:
    msg: >-
      Waiting for assetmanagerd-classes.service, whose archive halves the next start. It uses only idle CPU, so it takes minutes on
      a busy host. The host serves meanwhile.

# Joins the run that the package has begun, which the systemd module would not wait for. The second run is for a first one that
# began with the former program. Without the archive, a start is only slower.
- name: Wait for the class archive  # noqa: command-instead-of-module
  ansible.builtin.shell: systemctl start assetmanagerd-classes.service; systemctl start assetmanagerd-classes.service
  changed_when: true
  failed_when: false
