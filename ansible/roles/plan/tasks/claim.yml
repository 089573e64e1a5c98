---
# The roles server and client begin with these tasks, once they have set zkfs_changes.
- name: Create the directory for the collection's records
  ansible.builtin.file: {path: /var/lib/zkfs-hosts, state: directory, mode: "0700"}
  when: zkfs_changes.first_logins | length > 0

- name: Keep the keys and logins that the host already has
  ansible.builtin.include_tasks: originals.yml
  vars: {originals: "{{ zkfs_changes.originals }}"}
  when: zkfs_changes.originals | length > 0

- name: Mark the host as part of this deployment
  ansible.builtin.copy: {content: "{{ zkfs_changes.first_logins }}", dest: /var/lib/zkfs-hosts/logins, mode: "0600"}
  diff: false
  when: zkfs_changes.first_logins | length > 0
