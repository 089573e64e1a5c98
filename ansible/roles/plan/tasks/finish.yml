---
- name: Stop a change of passwords that some hosts have missed
  ansible.builtin.fail:
    msg: The change of passwords is not complete, because a host has failed. Repair the host, and run the playbook again.
  run_once: true
  when: zkfs_plan.is_changing_passwords and ansible_play_hosts | length < zkfs_plan.host_count

# This comes last, because from now on no mount creates a znode with the earlier ACL.
- name: Give the subtree's ACLs the new passwords
  zkfs.hosts.znodes:
    servers: "{{ zkfs_plan.servers }}"
    options: "{{ zkfs_plan.publisher_connection }}"
    identities: "{{ zkfs_changes.identities }}"
    subtree: "{{ zkfs_plan.subtree }}"
  delegate_to: "{{ zkfs_plan.publisher or inventory_hostname }}"
  run_once: true
  register: zkfs_walk
  when: zkfs_plan.is_changing_passwords and zkfs_plan.publisher != "" and not ansible_check_mode

- name: Record the passwords that the ACLs admit, and the secrets that are being replaced
  ansible.builtin.copy: {content: "{{ item.content }}", dest: "{{ item.path }}", mode: "0600"}
  loop: "{{ zkfs_changes.last_records }}"
  loop_control: {label: "{{ item.path }}"}
  diff: false

# A mount's service starts even if no server answers, so only this task proves that the mount works.
- name: Look for unsafe settings
  ansible.builtin.command:
    argv: "{{ item }}"
  loop: "{{ zkserver_checks | default([]) + zkfs_checks | default([]) }}"
  loop_control: {label: "{{ item | join(' ') }}"}
  changed_when: false
  when: not ansible_check_mode

- name: Say what to do next
  ansible.builtin.debug:
    msg: "{{ zkfs_plan.next_steps + zkfs_plan.notes + (denied if zkfs_walk.denied_count | default(0) > 0 else []) }}"
  vars:
    denied:
      - >-
        The publisher may not change the ACLs of {{ zkfs_walk.denied_count | default(0) }} znodes, so they and the znodes below them
        may still admit an old password. Delete them, or have their owner set their ACLs. The first are
        {{ zkfs_walk.first_denied | default([]) | join(', ') }}
  run_once: true
  when: not ansible_check_mode
