# SPDX-License-Identifier: Apache-2.0
"""A git repository with two inventory directories, Ansible Vault and a site.yml, without pipelining."""
import json
import shutil

import pytest
from deployment import FOLLOW_PORT, REPO, SPARE_INVENTORY, SPARES, read_block

PROGRAMS = {"Debian's": "/usr/bin", "newest": REPO / "build/ansible-core/bin"}
SECRETS = "inventories/production/.secrets"
PASSPHRASE = "our long phrase #1 of many"
OTHER_PLAY = "- {hosts: all, gather_facts: false, tags: other, tasks: [ansible.builtin.debug: {msg: other}]}\n"


class Repository:
    def __init__(self, fleet, programs):
        self.fleet, self.programs, self.directory = fleet, programs, fleet.home / "repository"
        shutil.rmtree(self.directory, ignore_errors=True)
        fleet.write("vault-key", "open sesame")
        self.write("site.yml", read_block("- import_playbook") + OTHER_PLAY)
        for name in ("production", "staging"):
            self.write(f"inventories/{name}/hosts", SPARE_INVENTORY.replace("=release", "=../../../release"))
            self.write(f"inventories/{name}/group_vars/all/main.json", json.dumps({"zkfs_follow": FOLLOW_PORT}))
        self.sh("git init -q")

    def write(self, name, text):
        return self.fleet.write(f"repository/{name}", text)

    def attempt(self, script):
        variables = f"PATH={self.programs}:$PATH ANSIBLE_PIPELINING=0 ANSIBLE_VAULT_IDENTITY_LIST=production@$HOME/vault-key"
        return self.fleet.attempt("run", "bash", "-ec", f"export {variables}; cd repository; {script}")

    def sh(self, script):
        run = self.attempt(script)
        assert run.status == 0, run
        return run

    def deploy(self, arguments=""):
        run = self.sh(f"ansible-playbook -i inventories/production site.yml {arguments}")
        assert "DEPRECATION" not in run.output, run
        return run

    def refuses(self, cause, arguments="-i inventories/production"):
        run = self.attempt(f"ansible-playbook site.yml {arguments}")
        assert run.status != 0 and cause in run.output and not run.changed and PASSPHRASE not in run.output, run

    def commit(self):
        self.sh("git add -A; git -c user.name=test -c user.email=test@example.org commit -qm secrets")


@pytest.mark.parametrize("programs", PROGRAMS.values(), ids=PROGRAMS)
def test_variables_that_the_plan_would_not_see_are_refused(fleet, programs):
    repository = Repository(fleet, programs)
    assert '"msg": "other"' in repository.deploy("--tags other").output

    repository.write("group_vars/zkservers.yml", "zkserver_settings: {maxClientCnxns: 77}")
    repository.refuses("zkservers.yml sets zkserver_settings")
    repository.sh("rm -r group_vars")

    # The inventory overrides this default for the only hosts that use it, so the run gets as far as the next check.
    repository.write("group_vars/all.yml", "zkfs_follow: []")
    repository.sh("cd inventories/production/group_vars; mv all/main.json zkfs_followers.json")
    repository.refuses("zkfs_subtree must be like", "-i inventories/production -e zkfs_subtree=app")

    repository.write("site.yml", "- import_playbook: zkfs.hosts.deploy\n  vars: {zkserver_settings: {maxClientCnxns: 77}}\n")
    repository.refuses("cannot obey zkserver_settings")
    repository.write("site.yml", f"- import_playbook: zkfs.hosts.deploy\n  vars: {{vault_admin_password: '{PASSPHRASE}'}}\n")
    repository.write("inventories/production/group_vars/all/passwords.yml", "zkfs_passwords: {admin: '{{ vault_admin_password }}'}")
    repository.refuses("zkfs_passwords")


def test_the_first_day_and_a_change_of_passwords_on_the_newest_ansible(spares):
    spares.fleet("create", "zk5", "zk6:trixie", "zk7")
    repository = Repository(spares, PROGRAMS["newest"])
    repository.sh(f"""
        printf %s '{PASSPHRASE}' | ansible-vault encrypt_string --stdin-name vault_admin_password >inventories/production/group_vars/all/vault.yml
        echo "zkfs_passwords: {{admin: '{{{{ vault_admin_password }}}}'}}" >inventories/production/group_vars/all/passwords.yml""")
    assert f"Back up {repository.directory / SECRETS}," in repository.deploy().output
    spares.check_port(8080)
    assert PASSPHRASE in spares.on("zk5", "cat /etc/zkserver/admin.auth")
    assert repository.sh("ansible -i inventories/production --list-hosts all").output.split()[2:] == SPARES
    assert ".secrets" not in repository.sh("git status --short --untracked-files=all").output
    old = (repository.directory / SECRETS / "follower.password").read_text().strip()
    repository.sh(f"ansible-vault encrypt {SECRETS}/*; rm {SECRETS}/.gitignore")
    repository.commit()

    staging = "-i inventories/staging -e zkfs_secrets=../production/.secrets -e zkfs_subtree=/staging"
    repository.refuses("belong to another deployment", staging)

    spares.on("zk5", "mkdir -p /mnt/zk/a/b/c/d; echo deep >/mnt/zk/a/b/c/d/file")
    assert spares.zkcli("zk6", "follower", "create /app/rollouts/port/hosts/note x auth::cdrwa").status == 0
    with spares.under_writes("zk5"):
        repository.sh(f"cd {SECRETS}; mv follower.password follower.old-password; rm zk7.pem")
        run = repository.deploy("-vvv --diff")
        assert "The first are /app/rollouts/port/hosts/note" in run.output and old not in run.output and PASSPHRASE not in run.output
        repository.commit()
        repository.sh(f"rm {SECRETS}/follower.old-password")
        repository.deploy()
    repository.commit()
    assert repository.sh(f"git ls-files {SECRETS}/{{zk7.pem,follower.password}} | xargs head -qn 1").output.split() == [
        "$ANSIBLE_VAULT;1.2;AES256;production"] * 2
    history = repository.sh("git log -p").output
    assert "PRIVATE KEY" not in history and old not in history

    spares.on("zk6", f"umask 077; echo digest:follower:{old} >/etc/zkfs/old.auth")
    assert "Insufficient permission" in spares.zkcli("zk6", "old", "get /app/a/b/c/d/file").output
    assert "deep" in spares.zkcli("zk6", "follower", "get /app/a/b/c/d/file").output
    assert not repository.deploy().changed
    repository.sh("git checkout -q HEAD~")
    repository.refuses("no longer admit the old password of follower")
