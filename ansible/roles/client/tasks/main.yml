---
- name: Create the group of the mounts' users
  ansible.builtin.group: {name: zkfs, system: true}
  register: zkfs_group
  when: "'zkfs' not in zkfs_found.host.group_ids"

- name: Compare the host with the plan
  zkfs.hosts.find_changes:
    part: client
    gid: "{{ zkfs_found.host.group_ids.zkfs | default(zkfs_group.gid) | default(0) }}"
  register: zkfs_changes
  no_log: true

- name: Keep the mounts' checks for the end of the run
  ansible.builtin.set_fact: {zkfs_checks: "{{ zkfs_changes.checks }}"}

- name: Claim the host
  ansible.builtin.import_role: {name: zkfs.hosts.plan, tasks_from: claim}

- name: Record on a publisher that the ensemble exists
  ansible.builtin.copy: {content: "", dest: /var/lib/zkfs-hosts/formed, mode: "0600"}
  when: zkfs_changes.lacks_formed

- name: Record which units must apply new settings
  ansible.builtin.file: {path: "{{ item }}", state: absent}
  loop: "{{ zkfs_changes.old_stamps }}"

- name: Install the packages
  ansible.builtin.import_role: {name: zkfs.hosts.plan, tasks_from: packages}
  when: zkfs_changes.packages | length > 0

- name: Install the logins and the certificates
  ansible.builtin.import_role: {name: zkfs.hosts.plan, tasks_from: files}

- name: Create the directories of the groups and the writers
  zkfs.hosts.znodes:
    servers: "{{ zkfs_plan.servers }}"
    options: "{{ zkfs_plan.publisher_connection }}"
    identities: "{{ zkfs_changes.identities }}"
    znodes: "{{ zkfs_plan.subtree_znodes }}"
  delegate_to: "{{ zkfs_plan.publisher or inventory_hostname }}"
  run_once: true
  # With --check, the publisher has not got the files that it may need to log in.
  when: >-
    zkfs_plan.publisher != "" and not (ansible_check_mode and
    (not zkfs_plan.is_settled or hostvars[zkfs_plan.publisher].zkfs_changes.secret_files | default([])))

- name: Mount the tree, or hand the mount to a daemon with the new settings
  zkfs.hosts.mount_start:
    unit: "{{ item.name }}"
    path: "{{ item.path }}"
    content: "{{ zkfs_changes.mount_files[item.path] }}"
    reloads: "{{ item.is_outdated }}"
  loop: "{{ zkfs_changes.mounts }}"
  loop_control: {label: "{{ item.name }}"}

- name: Set up the followers
  ansible.builtin.import_tasks: followers.yml

- name: Record the settings that the units have applied
  ansible.builtin.copy: {content: "{{ item.stamp }}", dest: "{{ item.stamp_path }}", mode: "0600"}
  loop: "{{ zkfs_changes.mounts + zkfs_changes.followers }}"
  loop_control: {label: "{{ item.name }}"}
  diff: false
