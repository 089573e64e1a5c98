---
- name: Check that the plan will see every variable
  zkfs.hosts.check_variables:
  any_errors_fatal: true

- name: Check the inventory
  zkfs.hosts.check_inventory:
  run_once: true
  register: zkfs_inventory

- name: Read the host
  zkfs.hosts.host_state:
    addresses: "{{ zkfs_inventory.addresses }}"
    subtree: "{{ zkfs_inventory.subtree }}"
    data_dir: "{{ zkfs_inventory.directories[inventory_hostname].data_dir | default(omit) }}"
    log_dir: "{{ zkfs_inventory.directories[inventory_hostname].log_dir | default(omit) }}"
  register: zkfs_found

- name: Read the servers and publishers outside --limit
  zkfs.hosts.host_state:
    addresses: []
    subtree: "{{ zkfs_inventory.subtree }}"
    data_dir: "{{ zkfs_inventory.directories[item].data_dir | default(omit) }}"
    log_dir: "{{ zkfs_inventory.directories[item].log_dir | default(omit) }}"
  delegate_to: "{{ item }}"
  loop: "{{ zkfs_inventory.outside }}"
  run_once: true
  register: zkfs_found_outside
  # The plan decides whether the run can do without a host that does not answer.
  ignore_unreachable: true
  ignore_errors: true

- name: Make the plan, or refuse the run
  zkfs.hosts.make_plan:
  run_once: true
  register: zkfs_plan

- name: Create the missing passwords and the CA
  zkfs.hosts.store_secrets: {part: shared}
  run_once: true
  when: zkfs_plan.new_passwords | length > 0 or zkfs_plan.creates_ca or zkfs_plan.record | length > 0

- name: Issue the host's certificate
  zkfs.hosts.store_secrets: {part: certificate}
  when: inventory_hostname in zkfs_plan.requests
