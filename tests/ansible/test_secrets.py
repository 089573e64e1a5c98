# SPDX-License-Identifier: Apache-2.0
"""Lost secrets, secrets from Ansible Vault, and new passwords and certificates."""
import json
import shutil

from deployment import ADMIN, FOLLOWERS, HOSTS, SERVERS, read_block, wait_for

LOGINS = ["admin", "publisher", "follower", "writer"]


def read_served_certificate(fleet, server):
    """Returns the serial number and the issuer that a client sees."""
    return fleet.sh(f"openssl s_client -connect {server}:2281 -cert secrets/ci.pem </dev/null 2>/dev/null | openssl x509 -noout -serial -issuer")


def read_stored_certificate(fleet, server):
    return fleet.sh(f"openssl x509 -in secrets/{server}.pem -noout -serial -issuer")


def age_certificate(fleet, host, days_left):
    """Replaces the host's certificate, both on the control machine and on the host."""
    installed = f"/etc/{'zkserver' if host in SERVERS else 'zkfs'}/host.pem"
    fleet.sh(f"""
        cd secrets
        openssl req -new -key {host}.pem -subj /CN={host} -addext subjectAltName=DNS:{host} |
            openssl x509 -req -copy_extensions copy -CA ca.pem -CAkey ca.key -days {days_left} -out ../certificate
        key=$(openssl pkey -in {host}.pem)
        echo "$key" | cat - ../certificate >{host}.pem
        ssh {host} "sudo sed -i '2,\\$d' {installed} && sudo tee -a {installed} >/dev/null" <{host}.pem""")


def test_lost_secrets_are_not_replaced(deployed):
    deployed.refuses("were deployed with other secrets", "--limit", "web1", zkfs_secrets="lost")
    assert not (deployed.home / "lost").exists()


def test_a_new_password_without_the_old_one_is_refused(deployed):
    deployed.refuses("do not admit the password of follower", "--limit", "web1", zkfs_passwords={"follower": "a password that is new"})


def test_the_passwords_change_under_writes(deployed):
    """The page's commands change the followers' password, and the other logins go along."""
    deployed.check_rollout("before")
    old = {login: (deployed.secrets / f"{login}.password").read_text().strip() for login in LOGINS}
    before = deployed.start_times()
    script = read_block("mv -n secrets/follower.password").replace(" &&\n", "\n").splitlines()
    deployed.sh("\n".join(script[0].replace("follower", login) for login in LOGINS))
    deployed.refuses("A change of a password needs all hosts", "--limit", "web1")
    # A mount refuses a new acl= while a file exists only in its memory. This editor ends once that has happened.
    deployed.on("ci", """
        cat >/run/editor <<'END'
exec 3>/mnt/zk/.draft.swp
echo unsaved >&3
since=$(date +%s)
until journalctl --unit zkfs@mnt-zk --since @$since 3>&- | grep -q 'has unstored bytes'; do sleep 0.5; done
rm /mnt/zk/.draft.swp
touch /run/refused
END
        systemd-run --unit=editor sh /run/editor""")
    with deployed.under_writes():
        output = deployed.sh(f"ANSIBLE_VERBOSITY=6 ANSIBLE_DIFF_ALWAYS=1 {script[1]}")
        deployed.on("ci", "rm /run/refused")
        deployed.check_no_leak(output, deployed.list_secrets())
        deployed.check_rollout("between")
        deployed.sh("\n".join([*(script[2].replace("follower", login) for login in LOGINS), script[3]]))
    deployed.check_rollout("after")
    for login in ("publisher", "follower", "admin"):
        deployed.on("web1", f"umask 077; echo digest:{login}:{old[login]} >/etc/zkfs/old.auth")
        for command in ("get /app/web/nginx.conf", "get /app/web/history/1", "ls /app/web/rollout/hosts/web1", "create /x"):
            assert "Insufficient permission" in deployed.zkcli("web1", "old", command).output, (login, command)
    deployed.on("web1", "rm /etc/zkfs/old.auth")
    deployed.on("zk1", f"zkcli -server zk1:2281 {ADMIN} create -e /x")
    assert deployed.start_times() == before


def test_certificates_are_renewed_without_a_restart(deployed):
    before = deployed.start_times()
    for host in ("zk2", "web1"):
        age_certificate(deployed, host, days_left=10)
    old = {host: read_stored_certificate(deployed, host) for host in HOSTS}
    with deployed.under_writes():
        assert deployed.deploy().changed == {"zk2", "web1"}
    assert {host for host in HOSTS if read_stored_certificate(deployed, host) != old[host]} == {"zk2", "web1"}
    deployed.sh("for host in zk2 web1; do openssl x509 -in secrets/$host.pem -noout -checkend $((360 * 86400)); done")
    assert read_served_certificate(deployed, "zk2") == read_stored_certificate(deployed, "zk2")
    assert (deployed.secrets / "web1.pem").read_text().strip() in deployed.on("web1", "cat /etc/zkfs/host.pem")
    assert deployed.start_times() == before


def test_expired_certificates_are_replaced_without_a_quorum(deployed):
    for host in HOSTS:
        age_certificate(deployed, host, days_left=-1)
    for server in SERVERS:
        deployed.on(server, "systemctl restart zkserver")
    wait_for(lambda: deployed.succeeds("zk1", "journalctl -u zkserver -n 50 | grep 'no leader for'"))
    deployed.deploy()
    deployed.check_strictly()
    wait_for(lambda: deployed.on("ci", "ls /mnt/zk/web/rollout/hosts").split() == FOLLOWERS)
    deployed.check_rollout("renewed")


def test_the_ca_changes_under_writes(deployed):
    script = read_block("mv -n secrets/ca.pem").replace(" &&\n", "\n").splitlines()
    old = read_served_certificate(deployed, "zk1")
    with deployed.under_writes():
        assert "Run the playbook again" in deployed.sh("\n".join(script[:2]))
        assert read_served_certificate(deployed, "zk1") == old
        (deployed.secrets / "old-ca.pem").rename(deployed.home / "old-ca.pem")
        deployed.refuses("would no longer be trusted", "--limit", "zk1")
        (deployed.home / "old-ca.pem").rename(deployed.secrets / "old-ca.pem")
        deployed.sh("\n".join(script[2:]))
    for server in SERVERS:
        assert read_served_certificate(deployed, server) == read_stored_certificate(deployed, server)
        assert deployed.on(server, "cat /etc/zkserver/ca.pem") == (deployed.secrets / "ca.pem").read_text().strip()
    # Only new connections use the new certificates.
    for server in SERVERS:
        deployed.on(server, "systemctl restart zkserver")
        deployed.await_roles()
    deployed.check_rollout("new CA")


def test_secrets_come_from_ansible_vault(deployed):
    """A control machine without the directory of the secrets and without the CA's key sets up a reinstalled follower."""
    def read(name):
        return (deployed.secrets / name).read_text()

    shutil.rmtree(deployed.home / "vault", ignore_errors=True)
    deployed.write("vault/key", "open sesame")
    variables = {"certificates": {host: read(f"{host}.pem") for host in HOSTS}, "zkfs_ca_certificate": read("ca.pem")}
    deployed.write("vault/group_vars/all/vault.yml", json.dumps({**variables, "zkfs_certificate": "{{ certificates[inventory_hostname] }}"}))
    deployed.write("vault/group_vars/all/passwords.yml", "zkfs_passwords:\n" + "".join(
        f"  {login}: {read(f'{login}.password')}" for login in LOGINS if login != "follower"))
    deployed.sh("""
        cd vault
        ansible-vault encrypt --vault-password-file key group_vars/all/vault.yml
        tr -d '\\n' <../secrets/follower.password | ansible-vault encrypt_string --vault-password-file key --stdin-name follower |
            sed 's/^/  /' >>group_vars/all/passwords.yml""")
    deployed.fleet("create", "web2")
    # Without pipelining, Ansible copies each module and its arguments to the host.
    run = deployed.deploy("-vvvvvv", "--diff", "--vault-password-file", "vault/key", "--limit", "web2", directory="vault",
                          zkfs_packages="../release", ansible_pipelining=False)
    deployed.check_no_leak(run.output, deployed.list_secrets())
    assert not (deployed.home / "vault/secrets").exists()
    deployed.check_rollout("from the vault")


def test_a_renewal_is_encrypted_like_the_other_secrets(deployed):
    deployed.sh("""
        rm -rf encrypted; cp -a secrets encrypted; rm encrypted/.gitignore
        echo sesame >vault-key
        ansible-vault encrypt --vault-password-file vault-key encrypted/*.{pem,key,password}""")
    options = {"zkfs_secrets": "encrypted", "zkfs_renewal_days": 366, "zkfs_certificate_days": 800}
    deployed.refuses("Ansible Vault cannot decrypt", "--limit", "web1", **options)
    deployed.sh("rm -f encrypted/*.bak")
    assert deployed.deploy("--limit", "web1", "--vault-password-file", "vault-key", **options).changed == {"web1"}
    assert [path.name for path in (deployed.home / "encrypted").iterdir() if "PRIVATE KEY" in path.read_text()] == []
    assert deployed.sh("ansible-vault view --vault-password-file vault-key encrypted/web1.pem") in deployed.on("web1", "cat /etc/zkfs/host.pem")
    deployed.deploy("--limit", "web1")
