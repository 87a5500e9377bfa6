---
# Afterwards, assetmanagerd__new_options has an option if the installation is new or has it on already. In assetmanagerd__option:
#   name, file   the option, and the file of options
#   required     an option that every configured host has
#   others       the hosts that a new one follows
#   if_new       whether it is on if none of them is configured
- name: Ask whether this host has the option {{ assetmanagerd__option.name }}  # noqa: risky-shell-pipe
  ansible.builtin.shell: &ask |
    has() { grep -qsiE "^UNKEY_ASSETMANAGERD_$1=[\"']?$2" {{ assetmanagerd__option.file | quote }}; }
    if ! has {{ assetmanagerd__option.required }} .; then
      echo new
    elif has {{ assetmanagerd__option.name }} '(t|1|yes|on)'; then
      echo on
    else
      echo off
    fi
  register: assetmanagerd__option_here
  changed_when: false
  check_mode: false

- name: Ask whether the other hosts have the option {{ assetmanagerd__option.name }}  # noqa: risky-shell-pipe
  ansible.builtin.shell: *ask
  delegate_to: "{{ item }}"
  loop: "{{ assetmanagerd__option.others }}"
  register: assetmanagerd__option_there
  ignore_unreachable: true
  # Otherwise a lost host would end the play, although it is ignored.
  any_errors_fatal: false
  changed_when: false
  check_mode: false
  when: assetmanagerd__option_here.stdout == 'new'

# An older program would refuse it. The package's script names these options, and reading it starts no JVM.
- name: Ask whether the program knows the option {{ assetmanagerd__option.name }}
  ansible.builtin.command: dpkg-query --control-show assetmanagerd postinst
  register: assetmanagerd__script
  changed_when: false
  # A dry run has not installed the package.
  failed_when: assetmanagerd__script.rc != 0 and not ansible_check_mode
  check_mode: false
  vars:
    answers: "{{ ([assetmanagerd__option_here] + assetmanagerd__option_there.results | default([])) | map(attribute='stdout', default='unknown') }}"
  when: "'on' in answers or (answers | unique == ['new'] and assetmanagerd__option.if_new)"

- name: Keep whether to set the option {{ assetmanagerd__option.name }}
  ansible.builtin.set_fact:
    assetmanagerd__new_options: >-
      {{ {assetmanagerd__option.name: true} if assetmanagerd__option.name in assetmanagerd__script.stdout | default('') else {} }}
