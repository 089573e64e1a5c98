---
- name: Stop the followers that the inventory no longer has
  ansible.builtin.systemd: {name: "{{ item }}", state: stopped, enabled: false}
  loop: "{{ zkfs_changes.removed_units }}"

- name: Stop the followers that move to another group
  ansible.builtin.systemd: {name: "{{ item }}", state: stopped}
  loop: "{{ zkfs_changes.moved_units }}"

# The old units are still there, so the next run repeats this task if this one is interrupted.
- name: Retire the stopped followers from their groups
  zkfs.hosts.znodes:
    servers: "{{ zkfs_plan.servers }}"
    options: "{{ zkfs_plan.publisher_connection }}"
    identities: "{{ zkfs_changes.identities }}"
    deleted: "{{ zkfs_changes.retired_members }}"
  delegate_to: "{{ zkfs_plan.publisher or inventory_hostname }}"
  when: zkfs_changes.retired_members | length > 0 and zkfs_plan.publisher != "" and not ansible_check_mode

- name: Remove the files of the followers that the inventory no longer has
  ansible.builtin.file: {path: "{{ item }}", state: absent}
  loop: "{{ zkfs_changes.removed_files }}"

- name: Install the services' packages with apt
  ansible.builtin.apt: {name: "{{ zkfs_changes.other_packages }}", update_cache: "{{ not zkfs_changes.packages }}"}
  when: zkfs_changes.other_packages | length > 0 and zkfs_found.host.manager == 'apt' and not ansible_check_mode

- name: Install the services' packages with dnf
  ansible.builtin.dnf: {name: "{{ zkfs_changes.other_packages }}"}
  when: zkfs_changes.other_packages | length > 0 and zkfs_found.host.manager == 'dnf' and not ansible_check_mode

- name: Start the services
  ansible.builtin.systemd: {name: "{{ item }}", state: started, enabled: true}
  loop: "{{ zkfs_changes.services }}"
  when: not ansible_check_mode

- name: Keep the files that new followers will replace
  ansible.builtin.include_role: {name: zkfs.hosts.plan, tasks_from: originals}
  vars: {originals: "{{ zkfs_changes.new_targets }}"}
  when: zkfs_changes.new_targets | length > 0

- name: Write the followers' units
  ansible.builtin.copy: {content: "{{ item.content }}", dest: "{{ item.path }}", owner: root, group: root, mode: "{{ item.mode }}"}
  loop: "{{ zkfs_changes.unit_files }}"
  loop_control: {label: "{{ item.path }}"}

- name: Start or restart the followers
  ansible.builtin.systemd:
    name: "{{ item.name }}"
    state: "{{ 'restarted' if item.is_outdated else 'started' }}"
    enabled: true
    daemon_reload: true
  loop: "{{ zkfs_changes.followers }}"
  loop_control: {label: "{{ item.name }}"}
  when: not ansible_check_mode

- name: Wait until the followers have joined their groups
  ansible.builtin.wait_for:
    path: "{{ item.report }}"
    timeout: 60
    msg: The follower has not joined its group. journalctl -u {{ item.name }} has the cause.
  loop: "{{ zkfs_changes.followers }}"
  loop_control: {label: "{{ item.name }}"}
  when: not ansible_check_mode
