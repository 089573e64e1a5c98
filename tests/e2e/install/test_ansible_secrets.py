# SPDX-License-Identifier: Apache-2.0
"""The Ansible collection never exposes, weakens or overwrites a secret."""
import codecs
import shutil
import subprocess

import pytest

from harness.collection import SERVERS, Refusal, Site, certificates, issuer, make_state, secret_files, store
from harness.pki import Identity


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


@pytest.fixture
def deployed(site):
    site.deploy()
    return site


def refuses(site, cause):
    with pytest.raises(Refusal, match=cause):
        site.plan()


def rename(site, old, new):
    (site.secrets / old).rename(site.secrets / new)


def copy_secrets(site, name):
    shutil.copytree(site.secrets, site.directory / name)
    return name


def test_new_secrets_are_private_and_ignored_by_git(deployed):
    assert {path.stat().st_mode & 0o777 for path in deployed.secrets.iterdir()} == {0o600}
    assert deployed.secrets.stat().st_mode & 0o777 == 0o700
    assert (deployed.secrets / ".gitignore").read_text() == "*\n"


def test_the_plan_has_no_secret(deployed):
    text = str(deployed.plan())
    lines = [line for path in deployed.secrets.glob("*.p*") for line in path.read_text().splitlines() if len(line) >= 32]
    assert len(lines) > 20 and [line for line in lines if line in text] == []


@pytest.mark.parametrize("kind", ["rsa:2048", "ed25519", None])
def test_openssl_accepts_an_issued_certificate(tmp_path, kind):
    key, certificate = issuer.make_authority()
    if kind:
        command = ["openssl", "req", "-x509", "-newkey", kind, "-nodes", "-subj", "/O=Example/CN=CA", "-keyout", "-"]
        key = certificate = subprocess.run(command, check=True, text=True, capture_output=True).stdout
    request = {"names": ["IP:10.0.0.1"], "usages": ["serverAuth", "clientAuth"]}
    (tmp_path / "ca.pem").write_text(certificate)
    (tmp_path / "zk1.pem").write_text(issuer.make_host_pem("z" * 70, request, certificates.Authority(certificate, key, ""), 1))
    subprocess.run(["openssl", "verify", "-CAfile", "ca.pem", "-purpose", "sslserver", "-verify_ip", "10.0.0.1", "zk1.pem"], cwd=tmp_path, check=True)


# ---- where the secrets are


@pytest.mark.parametrize("files, is_directory, name", [
    ([], False, "secrets"),
    ([], True, ".secrets"),
    (["secrets/admin.password"], True, "secrets"),
    (["secrets/admin.password", ".secrets/admin.password"], True, "secrets"),
    (["secrets/formed", ".secrets/ca.pem"], True, "secrets"),
    (["secrets/deployment.txt", ".secrets/admin.password"], False, ".secrets"),
    (["secrets/web1.pem"], True, "secrets"),
    ([".secrets/admin.password"], False, ".secrets"),
    ([".secrets/admin.password", "secrets/other.pem"], False, ".secrets"),
    ([".secrets/database.yml"], False, "secrets"),
])
def test_the_default_directory(tmp_path, files, is_directory, name):
    for file in files:
        (tmp_path / file).parent.mkdir(exist_ok=True)
        (tmp_path / file).touch()
    assert store.find_default(str(tmp_path), [str(tmp_path)] * is_directory) == name


def test_a_second_directory_is_not_ignored_silently(deployed):
    copy_secrets(deployed, ".secrets")
    assert "ignores the secrets in .secrets" in deployed.plan()["notes"][0]


@pytest.mark.parametrize("path, is_read", [
    ("/i/secrets", True), ("/i", True), ("/i/a/b", True), ("/i/.secrets", False), ("/i/group_vars/s", False), ("/i2/s", False), ("/s", False),
])
def test_which_directories_ansible_reads(path, is_read):
    assert bool(secret_files.find_inventory(path, ["/i"])) == is_read


def test_no_first_secret_goes_into_an_inventory_directory(site):
    site.inventory_directories = [str(site.directory)]
    refuses(site, "shows passwords as host names")


def test_secrets_in_an_inventory_directory_are_refused_until_they_are_moved(deployed):
    deployed.inventory_directories = [str(deployed.directory)]
    refuses(deployed, f"Move the directory to {deployed.directory}/.secrets.*change the passwords")
    deployed.variables["zkfs_secrets"] = deployed.secrets.rename(deployed.directory / ".secrets").name
    assert deployed.deploy()["notes"] == []


def test_no_first_secret_goes_into_the_installed_collection(site):
    """An imported playbook's playbook_dir is there."""
    site.variables["zkfs_secrets"] = str(store.COLLECTION / "playbooks/secrets")
    refuses(site, "inside the installed collection")


# ---- what the files may look like


@pytest.mark.parametrize("convert", [
    lambda text: text.replace("\n", "\r\n").encode(),
    lambda text: codecs.BOM_UTF8 + text.encode(),
], ids=["CRLF", "byte order mark"])
def test_files_from_other_editors_are_read_as_the_clean_files(deployed, convert):
    before = deployed.store.read_secrets(deployed.list_hosts())
    for path in deployed.secrets.iterdir():
        text = path.read_text()
        path.write_bytes(convert(text + "\n" * path.name.endswith("password")))
    assert deployed.store.read_secrets(deployed.list_hosts()) == before
    assert deployed.plan()["record"] == ""


@pytest.mark.parametrize("encoding, cause", [("latin-1", "is not UTF-8"), ("utf-16", "UTF-16"), ("utf-16-le", "UTF-16")])
@pytest.mark.parametrize("is_encrypted", [False, True])
def test_a_password_in_another_encoding_is_refused(tmp_path, encoding, cause, is_encrypted):
    """Replacing the invalid bytes would make different passwords equal."""
    content = "pässword".encode(encoding)
    (tmp_path / "admin.password").write_bytes(b"$ANSIBLE_VAULT;1.1;AES256\n" + content[::-1] if is_encrypted else content)
    with pytest.raises(Refusal, match=f"admin.password .*{cause}.*Save it as UTF-8"):
        store.Store(str(tmp_path), ReversingVault()).read("admin.password")


def test_an_encrypted_file_with_a_byte_order_mark_is_refused(deployed):
    (deployed.secrets / "web.pem").write_bytes(codecs.BOM_UTF8 + b"$ANSIBLE_VAULT;1.1;AES256\n")
    refuses(deployed, "web.pem has a byte order mark")


def test_a_binary_file_among_the_secrets_is_ignored(deployed):
    (deployed.secrets / "keystore.p12").write_bytes(b"\x30\x82\x00\xff")
    assert deployed.deploy()["notes"] == []


def test_a_dangling_link_is_not_a_missing_secret(deployed):
    (deployed.secrets / "web.pem").unlink()
    (deployed.secrets / "web.pem").symlink_to("unmounted/web.pem")
    refuses(deployed, "Cannot read .*web.pem")


class ReversingVault:
    def decrypt(self, path):
        with open(path, "rb") as file:
            return file.read().partition(b"\n")[2][::-1]

    def encrypt(self, content, sample):
        with open(sample, "rb") as file:
            return file.readline() + content[::-1]


def test_new_secrets_and_their_copies_are_encrypted_if_one_is(tmp_path):
    (tmp_path / "ca.key").write_text("$ANSIBLE_VAULT;1.2;AES256;production\nyek")
    (tmp_path / "web.pem").write_text("clear key")
    files = store.Store(str(tmp_path), ReversingVault())
    assert "these are not: web.pem" in secret_files.check_place(files.describe([]), [])[0]
    assert secret_files.check_place(files.describe([]), ["web.pem"]) == []
    files.add_secrets({"web.pem": "new key", "admin.password": "word"}, secret_files.choose_sample(files.describe([])))
    assert {path.read_text().split()[0] for path in tmp_path.iterdir()} == {"$ANSIBLE_VAULT;1.2;AES256;production"}
    assert sorted(files.read(path.name) for path in tmp_path.iterdir()) == ["clear key", "key", "new key", "word"]


@pytest.mark.parametrize("encrypted, sample", [([], ""), (["database.yml"], ""), (["old-ca.key"], "old-ca.key"), (["a.pem", "ca.key"], "ca.key")])
def test_only_the_collections_own_files_turn_encryption_on(encrypted, sample):
    assert secret_files.choose_sample(secret_files.Directory("secrets", encrypted, encrypted)) == sample


def test_a_password_that_is_a_template_is_refused(site):
    site.variables["zkfs_passwords"] = {"admin": "{{ vault_admin_password }}"}
    refuses(site, "password of admin is a template")


def test_a_template_that_is_already_the_password_can_be_replaced(site, monkeypatch):
    site.variables["zkfs_passwords"] = {"admin": "{{ vault_admin_password }}"}
    with monkeypatch.context() as patch:
        patch.setattr("collection.plugin_utils.logins.check_templates", lambda *_: [])
        site.deploy()
    assert "so it is no secret" in site.deploy()["notes"][0]
    site.variables.update(zkfs_old_passwords=site.variables["zkfs_passwords"], zkfs_passwords={})
    assert site.deploy()["notes"] == []


# ---- supplied keys


@pytest.mark.parametrize("name", ["ca.key", "zk1.pem"])
def test_no_ca_is_created_beside_supplied_keys(site, name):
    site.secrets.mkdir()
    Identity("theirs", is_ca=True).write(site.secrets / name)
    refuses(site, f"has {name}, but lacks the CA's certificate")


def test_a_new_ca_does_not_replace_the_key_of_a_misnamed_one(deployed):
    rename(deployed, "ca.pem", "old-ca.pem")
    Identity("theirs", is_ca=True).write(deployed.secrets / "ca.key")
    refuses(deployed, "has ca.key, but lacks")


def test_every_replaced_key_has_a_copy(deployed):
    keys = {path.read_text() for path in deployed.secrets.iterdir() if "PRIVATE KEY" in path.read_text()}
    rename(deployed, "ca.pem", "old-ca.pem")
    assert deployed.deploy()["creates_ca"]
    assert {path.read_text() for path in deployed.secrets.glob("*.bak")} == keys


def test_a_new_host_keeps_copies_of_its_own_keys(site):
    site.put("web", "/etc/zkfs/host.pem", "the key of another mount")
    made = site.plan()
    site.create_secrets(made)
    assert site.find_changes("web", made)["originals"] == ["/etc/zkfs/host.pem"]


# ---- whose secrets they are


def test_another_subtree_does_not_get_the_secrets(deployed):
    deployed.variables["zkfs_subtree"] = "/staging"
    refuses(deployed, r"belong to another deployment \(/app zk1,zk2,zk3\).*zkfs_secrets")
    (deployed.secrets / "deployment.txt").write_text("/staging zk1,zk2,zk3\n")
    assert deployed.deploy()["notes"] == []


@pytest.mark.parametrize("servers", ["", "zk4:2181"], ids=["own servers", "existing ensemble"])
def test_other_servers_do_not_get_the_secrets(deployed, servers):
    deployed.variables["zkfs_servers"] = servers
    deployed.groups = {"ci2": ["zkfs_publishers"], **dict.fromkeys([] if servers else ["zk4", "zk5", "zk6"], ["zkservers"])}
    refuses(deployed, "belong to another deployment")


def test_the_record_follows_a_change_of_members(deployed):
    deployed.groups["zk4"] = deployed.groups.pop("zk3")
    for name in SERVERS:
        deployed.states[name]["server"]["absent"] = ["zk4"]
    deployed.deploy()
    assert (deployed.secrets / "deployment.txt").read_text().splitlines()[1:] == ["/app zk1,zk2,zk4"]


def test_an_existing_ensemble_may_get_new_names(site):
    site.groups, site.variables = {"ci": ["zkfs_publishers"]}, {**site.variables, "zkfs_servers": "old:2181", "zkfs_tls": False}
    site.deploy()
    site.variables["zkfs_servers"] = "new:2181"
    assert site.deploy()["notes"] == []


def test_secrets_without_a_record_get_one(deployed):
    (deployed.secrets / "deployment.txt").unlink()
    assert deployed.plan(outside=["ci", *SERVERS])["record"].endswith("\n/app zk1,zk2,zk3\n")


def test_without_a_record_the_servers_tell_another_deployment(deployed):
    (deployed.secrets / "deployment.txt").unlink()
    deployed.variables["zkfs_subtree"] = "/staging"
    deployed.states["zk1"]["server"]["has_only_other_subtrees"] = True
    refuses(deployed, "belong to another deployment")
    deployed.states = {name: make_state() for name in deployed.groups}
    refuses(deployed, "second environment, give it secrets of its own with zkfs_secrets")


def test_deployments_that_already_share_secrets_keep_working_with_a_warning(deployed):
    (deployed.secrets / "deployment.txt").write_text("/other zk1,zk2,zk3\n")
    assert "Several deployments share" in deployed.deploy()["notes"][0]


def test_a_damaged_record_is_refused_with_its_line(deployed):
    (deployed.secrets / "deployment.txt").write_text("# comment\n<<<<<<< HEAD\n")
    refuses(deployed, "deployment.txt:2: expected")


# ---- outdated copies


@pytest.mark.parametrize("name, old_name, between, after", [
    ("follower.password", "follower.old-password", "password of follower is being replaced", "no longer admit the old password of follower"),
    ("ca.pem", "old-ca.pem", "is being replaced by another", "no longer trust the CA"),
], ids=["password", "CA"])
def test_an_outdated_copy_brings_no_secret_back(deployed, name, old_name, between, after):
    def refuses_copy(copy, cause):
        deployed.variables["zkfs_secrets"] = copy
        refuses(deployed, cause)
        deployed.variables["zkfs_secrets"] = "secrets"

    earlier = copy_secrets(deployed, "earlier")
    rename(deployed, name, old_name)
    deployed.deploy()
    refuses_copy(earlier, between)
    assert deployed.deploy()["next_steps"][-1].startswith("The hosts still admit the old")
    middle = copy_secrets(deployed, "middle")
    (deployed.secrets / old_name).unlink()
    deployed.deploy()
    refuses_copy(earlier, "If someone else has changed")
    refuses_copy(middle, after)
    deployed.variables.update(zkfs_secrets=middle, zkfs_allow_retired=True)
    deployed.deploy()


def test_a_change_of_a_password_can_be_reversed(deployed):
    rename(deployed, "admin.password", "admin.old-password")
    deployed.deploy()
    for old, new in (("admin.password", "swap"), ("admin.old-password", "admin.password"), ("swap", "admin.old-password")):
        rename(deployed, old, new)
    deployed.deploy()
    (deployed.secrets / "admin.old-password").unlink()
    assert deployed.deploy()["is_changing_passwords"]
