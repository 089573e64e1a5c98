---
- name: Wait until the server may stop
  zkfs.hosts.server_wait:
    has_served: "{{ zkfs_plan.steps[inventory_hostname] == 'restart' }}"
    timeout: "{{ zkfs_changes.timeout }}"
    data_dir: "{{ zkfs_changes.data_dir }}"
    log_dir: "{{ zkfs_changes.log_dir }}"
  when: zkfs_changes.is_outdated and zkfs_changes.is_installed and not ansible_check_mode

- name: Record that the server needs a restart
  ansible.builtin.file: {path: /var/lib/zkfs-hosts/zkserver.service.applied, state: absent}
  when: zkfs_changes.is_outdated and zkfs_changes.is_installed

- name: Upgrade the server's packages
  ansible.builtin.import_role: {name: zkfs.hosts.plan, tasks_from: packages}
  when: zkfs_changes.is_installed and zkfs_changes.packages | length > 0

- name: Prepare an empty server
  zkfs.hosts.server_initialize:
    id: "{{ zkfs_changes.id }}"
    founds: "{{ zkfs_plan.steps[inventory_hostname] == 'found' }}"
    timeout: "{{ zkfs_changes.timeout }}"
    data_dir: "{{ zkfs_changes.data_dir }}"
    log_dir: "{{ zkfs_changes.log_dir }}"
  when: zkfs_plan.steps[inventory_hostname] in ['found', 'join']

- name: Write zoo.cfg
  ansible.builtin.copy:
    content: "{{ zkfs_changes.config }}"
    dest: /etc/zkserver/zoo.cfg
    owner: root
    group: zkserver
    mode: "0640"
    validate: /usr/bin/zkserver check-config %s
  when: zkfs_changes.is_outdated

- name: Start or restart the server
  zkfs.hosts.server_start:
    stamp: "{{ zkfs_changes.stamp }}"
    has_served: "{{ zkfs_plan.steps[inventory_hostname] == 'restart' }}"
    timeout: "{{ zkfs_changes.timeout }}"
    data_dir: "{{ zkfs_changes.data_dir }}"
    log_dir: "{{ zkfs_changes.log_dir }}"
