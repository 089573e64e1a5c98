---
# No option is required, because Ansible checks them even in a run whose tags skip the plan.
argument_specs:
  main:
    short_description: Carries out the plan on the publishers, followers and writers
    description: The role is a part of the playbook zkfs.hosts.deploy. The role zkfs.hosts.plan describes and checks the variables.
    options:
      zkfs_plan:
        type: dict
        description: The plan that the role zkfs.hosts.plan has made in the same run.
      zkfs_found:
        type: dict
        description: What that role has read from the host.
