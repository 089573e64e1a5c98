---
- name: Copy the packages
  ansible.builtin.copy: {src: "{{ item.source }}", dest: "{{ item.remote }}", mode: "0644"}
  loop: "{{ zkfs_changes.packages }}"
  loop_control: {label: "{{ item.source | basename }}"}
  diff: false

# Otherwise the package would start a standalone server, or restart a member without a look at the quorum. Unlike a policy-rc.d,
# the wrapper affects only this installation, so an interrupted run leaves nothing behind that apt would obey.
- name: Keep the packages from starting or stopping the server
  ansible.builtin.copy:
    content: |
      #!/bin/sh
      case "$*" in *zkserver.service*) exit 0 ;; esac
      exec /usr/bin/deb-systemd-invoke "$@"
    dest: /var/lib/zkfs-hosts/deb-systemd-invoke
    mode: "0700"
  diff: false
  when: zkfs_found.host.manager == 'apt' and '/var/lib/zkfs-hosts/deb-systemd-invoke' not in zkfs_found.host.files

# apt refuses all work while a package is half unpacked.
- name: Finish an interrupted installation
  ansible.builtin.command:
    argv: "{{ ['dpkg', '--force-confdef', '--force-confold', '--install'] + zkfs_changes.packages | map(attribute='remote') | list }}"
  environment: &wrapped
    PATH: /var/lib/zkfs-hosts:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  changed_when: true
  when: zkfs_changes.packages | selectattr('is_broken') | list | length > 0

- name: Install the Debian packages
  ansible.builtin.apt:
    deb: "{{ zkfs_changes.packages | map(attribute='remote') | join(',') }}"
    update_cache: true
    allow_downgrade: true
  environment: *wrapped
  when: zkfs_found.host.manager == 'apt' and not ansible_check_mode

# The RPM is not signed. It restarts a running server, so a server installs it only in its turn.
- name: Install the RPM
  ansible.builtin.dnf:
    name: "{{ zkfs_changes.packages | map(attribute='remote') }}"
    allow_downgrade: true
    disable_gpg_check: true
  when: zkfs_found.host.manager == 'dnf' and not ansible_check_mode
