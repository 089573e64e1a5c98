---
- name: Wait until the server serves with the inventory's members
  zkfs.hosts.server_wait:
    members: "{{ zkfs_plan.members }}"
    timeout: "{{ zkfs_changes.timeout }}"
    data_dir: "{{ zkfs_changes.data_dir }}"
    log_dir: "{{ zkfs_changes.log_dir }}"
  when: not zkfs_plan.is_settled and not ansible_check_mode

- name: Record on the server that the ensemble exists
  ansible.builtin.copy: {content: "", dest: /var/lib/zkfs-hosts/formed, mode: "0600"}
  when: zkfs_changes.lacks_formed

- name: Record on the control machine that the ensemble exists
  zkfs.hosts.store_secrets: {part: formed}
  run_once: true
  when: not zkfs_plan.has_formed

- name: Close the top of the tree, and create the subtree
  zkfs.hosts.znodes:
    servers: "{{ zkfs_plan.servers }}"
    options: "{{ zkfs_changes.connection }}"
    identities: "{{ zkfs_changes.identities }}"
    znodes: "{{ zkfs_plan.top_znodes }}"
  run_once: true
  when: not (ansible_check_mode and (zkfs_changes.secret_files or not zkfs_plan.is_settled))

- name: Enable the server and its daily backup
  ansible.builtin.systemd: {name: "{{ item }}", state: started, enabled: true}
  loop: "{{ zkfs_changes.idle_units }}"
  when: zkfs_changes.is_installed or not ansible_check_mode
