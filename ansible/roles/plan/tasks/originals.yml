---
- name: Copy the host's own files before they are replaced
  zkfs.hosts.keep_originals: {paths: "{{ originals }}"}
  register: zkfs_originals

- name: Name the files that will be replaced, and their copies
  ansible.builtin.debug: {msg: "{{ zkfs_originals.copies }}"}
  when: zkfs_originals.copies | length > 0
