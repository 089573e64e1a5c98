# SPDX-License-Identifier: Apache-2.0
"""What the Ansible collection reads from a host, and what it puts there."""
import base64
import hashlib
import os
import types

import pytest
from kazoo.security import make_digest_acl

from harness.bench import ZKCLI
from harness.collection import (NATIVE, RELEASE, SERVERS, Refusal, Site, changes, disks, layout, logins, make_state, packages, paths, server_utils,
                                settings, tree)


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def refuses(site, cause):
    with pytest.raises(Refusal, match=cause):
        site.plan()


def test_a_second_run_has_nothing_to_do(site):
    assert set(site.deploy()["steps"].values()) == {"found"}
    made = site.plan()
    assert made["is_settled"] and not any(made[key] for key in ("new_passwords", "requests", "record", "notes", "is_changing_passwords"))
    keys = "packages secret_files originals unit_files new_targets mounts followers first_logins last_records lacks_formed".split()
    assert [(name, key) for name in site.groups for key in keys if site.find_changes(name, made).get(key)] == []


def test_a_directory_with_entries_cannot_be_followed_unless_zkfsctl_has_installed_it(tmp_path):
    for name in "full/file", ".zkfsctl-a.installed/file":
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).touch()
    (tmp_path / "empty").mkdir()
    (tmp_path / "link").symlink_to("full")
    (tmp_path / "installed").symlink_to(".zkfsctl-a.installed")
    names = "full full/ link installed empty missing full/file".split()
    assert [name for name in names if disks.is_occupied(f"{tmp_path}/{name}")] == ["full", "full/", "link"]


def test_only_root_and_the_server_can_read_the_secrets_on_a_host(site):
    made = site.plan()
    site.create_secrets(made)
    files = {file["path"]: f"{file['mode']} {file['group']}" for name in ("zk1", "web") for file in site.find_changes(name, made)["secret_files"]}
    assert files == {
        "/etc/zkserver/admin.auth": "0600 root", "/etc/zkserver/host.pem": "0640 zkserver", "/etc/zkserver/ca.pem": "0640 zkserver",
        "/etc/zkfs/follower.auth": "0600 root", "/etc/zkfs/host.pem": "0600 root", "/etc/zkfs/ca.pem": "0600 root",
    }


@pytest.mark.parametrize("witness", ["secrets", "ci", "zk3"])
def test_any_one_record_keeps_empty_servers_from_founding_a_second_ensemble(site, witness):
    site.deploy()
    site.states = {name: make_state() for name in site.groups}
    if witness != "secrets":
        (site.secrets / "formed").unlink()
        assert set(site.plan()["steps"].values()) == {"found"}
        site.put(witness, paths.FORMED, "")
    refuses(site, "are no majority")


def test_the_control_machine_gets_its_own_record_of_the_ensemble(site):
    assert not site.deploy()["has_formed"] and site.plan()["has_formed"]
    (site.secrets / "formed").unlink()
    assert not site.plan()["has_formed"]


@pytest.mark.parametrize("found", ["has_data", "has_standalone_data"])
def test_a_strangers_data_are_refused(site, found):
    site.states["zk2"]["server"][found] = True
    refuses(site, "zk2 has data in /var/lib/zkserver that this deployment has not created")


@pytest.mark.parametrize("files, has_data, has_standalone_data", [
    ([], False, False),
    (["data/snapshot.0"], False, False),
    (["data/snapshot.0", "data/log.1"], False, True),
    (["data/snapshot.0", "log/log.1"], False, True),
    (["data/snapshot.0", "log/log.100000001"], True, False),
])
def test_whose_data_a_disk_has(tmp_path, files, has_data, has_standalone_data):
    for file in files:
        path = tmp_path / file.replace("/", "/version-2/")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
    disk = server_utils.read_disk(types.SimpleNamespace(params={"data_dir": tmp_path / "data", "log_dir": tmp_path / "log"}))
    assert (disk["has_data"], disk["has_standalone_data"]) == (has_data, has_standalone_data)


def test_the_run_says_what_to_do_next(site):
    assert site.deploy()["next_steps"][1].startswith("Rename it to .secrets before")
    assert site.plan()["next_steps"] == [
        f"Back up {site.secrets}, because every later run needs it.",
        "To publish, run this as root on ci:",
        "    zkfsctl publish SOURCE /mnt/zk/web/nginx.conf --group /mnt/zk/web/rollout",
        "To look at the tree, run this as root on ci:",
        "    zkcli -server zk1:2281,zk2:2281,zk3:2281 -o auth_file=/etc/zkfs/publisher.auth,tls,tls_ca=/etc/zkfs/ca.pem,"
        "tls_cert=/etc/zkfs/host.pem ls /app",
    ]
    site.groups = dict.fromkeys(SERVERS, ["zkservers"])
    assert site.plan()["next_steps"][-1].endswith("auth_file=/etc/zkserver/admin.auth ls /")


def test_an_unknown_variable_gets_a_warning():
    assert settings.warn_of_unknown_variables({"zkfs_plan", "nginx_port"}) == []
    assert "does not know zkserver_datadir" in settings.warn_of_unknown_variables({"zkserver_datadir"})[0]


@pytest.mark.parametrize("variable, users", [
    ("zkfs_follow", "zkfs_followers"),
    ("zkserver_settings", "zkservers"),
    ("zkfs_mount_point", "zkfs_publishers zkfs_followers"),
    ("zkfs_mount_options", "zkfs_publishers zkfs_followers zkfs_writers"),
    ("zkfs_subtree", "zkservers zkfs_publishers zkfs_followers zkfs_writers"),
])
def test_which_hosts_use_a_variable(variable, users):
    assert [group for group in settings.LOGIN_OF_GROUP if settings.is_used(variable, [group, "other"])] == users.split()


def test_a_followers_file_is_kept_only_before_its_first_start(site):
    made = site.plan()
    site.create_secrets(made)
    assert site.find_changes("web", made)["new_targets"] == ["/etc/nginx/nginx.conf"]
    site.deploy()
    site.variables["zkfs_follow"] = [{"name": "nginx", "source": "other", "to": "/etc/nginx/nginx.conf"}]
    assert site.find_changes("web", made)["new_targets"] == []
    site.variables["zkfs_follow"][0]["to"] = "/etc/nginx/other.conf"
    assert site.find_changes("web", made)["new_targets"] == ["/etc/nginx/other.conf"]


def test_a_follower_that_is_removed_or_moves_is_retired_from_its_group(site):
    def changes_of(*follow):
        site.variables["zkfs_follow"] = list(follow)
        found = site.find_changes("web", site.plan())
        return found["moved_units"], found["retired_members"]

    kept, other = ({"name": name, "source": name, "to": f"/etc/{name}"} for name in ("kept", "other"))
    site.variables["zkfs_follow"] = [kept, other]
    site.deploy()
    acls = {znode["path"]: znode["acl"] for znode in site.plan()["subtree_znodes"]}
    assert acls["/app/rollouts/kept/members"] == acls["/app/rollouts/kept/turns"]
    assert changes_of(kept, {**other, "to": "/etc/elsewhere"}) == ([], [])
    assert changes_of(kept) == ([], ["/app/rollouts/other/members/web"])
    assert changes_of(kept, {**other, "group": "new"}) == (["zkfsctl-follow-other.service"], ["/app/rollouts/other/members/web"])


def test_retiring_deletes_what_is_there(new_server):
    server = new_server("zkserver").start()
    zk = server.client()
    zk.create("/members/web", makepath=True)
    for is_dry_run in True, False:
        znodes = tree.Tree([str(ZKCLI), "-server", server.hosts], {}, is_dry_run)
        znodes.delete(["/members/gone", "/members/web"])
        assert (znodes.changed, bool(zk.exists("/members/web"))) == (["/members/web"], is_dry_run)


# ---- the server's directories


def test_zoo_cfg_has_the_directories(site):
    site.deploy()
    assert site.contents["zk1", paths.CONFIG].splitlines()[1:3] == ["dataDir=/var/lib/zkserver", "tickTime=2000"]
    site.variables.update(zkserver_data_dir="/srv/data/", zkserver_data_log_dir="/srv/log")
    site.deploy()
    assert site.contents["zk1", paths.CONFIG].splitlines()[1:3] == ["dataDir=/srv/data", "dataLogDir=/srv/log"]


@pytest.mark.parametrize("path", ["data", "/", "/srv/../etc", "/srv/a b", "/home/zk", "/tmp/zk", "/usr/local/zk"])
def test_a_directory_that_the_server_cannot_use_is_refused(site, path):
    site.variables["zkserver_data_dir"] = path
    refuses(site, "zkserver_data_dir")


@pytest.mark.parametrize("config, has_data, others", [
    ("", False, ""),
    ("dataDir={0}/wanted\n", False, ""),
    ("dataDir={0}/link/\n", False, ""),
    ("dataDir={0}/default\n", False, ""),
    ("dataDir={0}/default\n", True, "default default"),
    (paths.HEADER + "dataDir={0}/default\n", False, "default default"),
    ("dataDir={0}/wanted\n  dataDir : {0}/moved \r\n", False, "moved moved"),
    ("dataDir={0}/wanted\ndataLogDir={0}/log\n#dataLogDir={0}/wanted\n", False, "wanted log"),
])
def test_a_zoo_cfg_that_names_other_directories(tmp_path, monkeypatch, config, has_data, others):
    (tmp_path / "zoo.cfg").write_text(config.format(tmp_path))
    (tmp_path / "link").symlink_to("wanted")
    (tmp_path / "default/version-2").mkdir(parents=True)
    (tmp_path / f"default/version-2/snapshot.{int(has_data)}").touch()
    monkeypatch.setattr(disks, "CONFIG", str(tmp_path / "zoo.cfg"))
    monkeypatch.setattr(disks, "DATA_DIRECTORY", str(tmp_path / "default"))
    found = disks.read_directories(f"{tmp_path}/wanted", f"{tmp_path}/wanted")["others"]
    assert " ".join(map(os.path.basename, found)) == others


def test_moved_data_are_refused_only_on_a_server_in_the_run(site):
    site.deploy()
    site.states["zk2"]["server"]["directories"]["others"] = ["/srv/large"] * 2
    refuses(site, "on zk2 has the dataDir /srv/large.*Set zkserver_data_dir")
    site.plan(outside=["zk2"])


@pytest.mark.parametrize("listed, mounted, missing", [
    ("/data/zk", "/", "/data/zk"), ("/data/", "/", "/data"), ("/data/zk/version-2", "/", "/data/zk/version-2"),
    ("/data", "/data", ""), ("/data", "/data/zk", ""), ("/data/zk", "/data", "/data/zk"), ("/data/z", "/", ""), ("none", "/", ""),
])
def test_a_disk_that_is_not_mounted(listed, mounted, missing):
    fstab = f"# /dev/old /data/zk ext4\n/dev/a / ext4 rw\n  UUID=1\t{listed} ext4 nofail 0 2\n"
    assert disks.find_missing_disk("/data/zk", fstab, f"/dev/a / ext4 rw\n/dev/b {mounted} ext4 rw\n") == missing


def test_no_server_is_initialized_below_a_missing_disk_but_one_that_is_there_keeps_running(site):
    directory = site.states["zk1"]["server"]["directories"]["wanted"][0]
    directory["missing_disk"] = "/var/lib/zkserver"
    refuses(site, "/etc/fstab on zk1 has a disk for /var/lib/zkserver, which is not mounted")
    directory["missing_disk"] = ""
    site.deploy()
    directory["missing_disk"] = "/var/lib/zkserver"
    assert "which is not mounted" in site.plan()["notes"][0]


def test_a_directory_with_other_files_is_not_given_to_the_server(tmp_path, site):
    both = {str(tmp_path), f"{tmp_path}/log"}
    for name in ("lost+found", "log"):
        (tmp_path / name).mkdir()
    assert not disks.is_foreign(str(tmp_path), both)
    (tmp_path / "www").mkdir()
    assert disks.is_foreign(str(tmp_path), both)
    site.states["zk1"]["server"]["directories"]["wanted"][0]["is_foreign"] = True
    refuses(site, "on zk1 has other files")


# ---- packages


@pytest.mark.parametrize("state, files, chosen", [
    ({}, RELEASE, "zkfs_1.0_amd64.deb zkcli_1.0_amd64.deb"),
    ({"system": "debian 13"}, RELEASE, "zkfs-bundled_1.0_amd64.deb"),
    ({"system": "ubuntu 22.04"}, RELEASE, "zkfs-bundled_1.0_amd64.deb"),
    ({"architecture": "arm64"}, RELEASE, "zkfs-bundled_1.0_arm64.deb"),
    ({"system": "debian 13"}, NATIVE, "zkfs_1.0_amd64.deb zkcli_1.0_amd64.deb"),
    ({"system": "debian 13", "packages": ["zkcli"]}, RELEASE, "zkfs_1.0_amd64.deb zkcli_1.0_amd64.deb"),
    ({"packages": ["zkfs-bundled"]}, RELEASE, "zkfs-bundled_1.0_amd64.deb"),
    ({"manager": "dnf", "architecture": "x86_64"}, RELEASE, "zkfs-1.0-1.x86_64.rpm"),
])
def test_the_packages_of_a_host(site, state, files, chosen):
    found = packages.choose_packages(site.list_hosts()[0], make_state(**state), files, "client")
    assert " ".join(os.path.basename(package.path) for package in found) == chosen


@pytest.mark.parametrize("present, files, cause", [
    (["zkfs-bundled"], NATIVE, "needs zkfs-bundled_"),
    (["zkserver"], RELEASE[3:], "needs zkserver_"),
    ([], [*NATIVE, "zkcli_2.0_amd64.deb"], "only one version"),
])
def test_a_host_never_switches_its_kind_of_packages_or_guesses_a_version(site, present, files, cause):
    with pytest.raises(Refusal, match=cause):
        packages.choose_packages(site.list_hosts()[0], make_state(packages=present), files, "server")


def test_a_half_installed_package_is_installed_again(site):
    site.deploy()
    del site.states["ci"]["versions"]["zkcli"]
    site.states["ci"]["versions"]["zkfs"] = "0.9"
    assert [package["is_broken"] for package in site.find_changes("ci", site.plan())["packages"]] == [False, True]


def test_a_server_that_also_mounts_installs_each_package_once(site):
    site.groups["zk1"] = ["zkservers", "zkfs_writers"]
    made = site.plan()
    site.create_secrets(made)
    host = site.list_hosts()[0]
    for system, sources in (("debian 12", NATIVE[:1]), ("debian 13", [])):
        state = make_state(system=system)
        found = changes.find_client_changes(host, state, site.store.read_secrets([host]), made, packages.choose_packages(host, state, RELEASE, "client"), 0)
        assert [os.path.basename(package["source"]) for package in found["packages"]] == sources


def test_a_debian_13_host_with_only_the_servers_packages_learns_how_to_switch(site):
    site.states["ci"].update(system="debian 13", packages=["zkserver", "zkcli"])
    assert "apt remove" in site.plan()["notes"][0]


# ---- the ACLs in the tree


def identify(credentials):
    return f"digest:{credentials.partition(':')[0]}:{base64.b64encode(hashlib.sha1(credentials.encode()).digest()).decode()}"


def test_a_change_of_a_password_reaches_every_znode_that_it_may(bench, new_server):
    """A wide level fills both pipes of zkcli, the password makes zkcli warn, and a follower has closed one znode."""
    server = new_server("zkserver", forceSync="no").start()
    old, new = "publisher:our long phrase #1 of many", "publisher:the new password"
    zk = server.client()
    zk.add_auth("digest", old)
    acl = [make_digest_acl(*old.split(":"), all=True)]
    wide = [f"/app/jobs/item-{n:010}-from-web1" for n in range(tree.BATCH_SIZE + 100)]
    names = ["/app", "/app/jobs", "/app/a", "/app/a/it's \"quoted\"", "/app/a/it's \"quoted\"/b: \u2028c", *wide]
    transaction = zk.transaction()
    for path in names:
        transaction.create(path, acl=acl)
    transaction.create("/app/note", acl=[make_digest_acl("follower", "its own", all=True)])
    assert transaction.commit() == [*names, "/app/note"]
    auth_file = bench.path("publisher.auth")
    auth_file.write_text(f"digest:{old}\ndigest:{new}\n")
    auth_file.chmod(0o600)

    walk = tree.Tree([str(ZKCLI), "-server", server.hosts, "-o", f"auth_file={auth_file}"], {"publisher": [identify(new)]}, is_dry_run=False)
    walk.update_logins("/app")
    assert (sorted(walk.changed), walk.denied) == (sorted(names), {"/app/note"})
    zk.add_auth("digest", new)
    assert {f"digest:{entry.id.id}" for path in names[:10] for entry in zk.get_acls(path)[0]} == {identify(new)}
    with pytest.raises(tree.TreeError, match="may not change /app/note"):
        walk.update_logins("/app/note")


def test_the_publisher_cannot_create_a_lock_file_that_would_keep_the_writers_out(bench, server, new_mount):
    passwords = logins.Passwords(dict.fromkeys(settings.LOGINS, "password"), {})
    ids = {login: passwords.list_ids(login) for login in settings.LOGINS}
    options = {}
    for login in "publisher", "writer":
        auth_file = bench.path(f"{login}.auth")
        auth_file.write_text(passwords.format_auth_file(login))
        auth_file.chmod(0o600)
        options[login] = [f"auth_file={auth_file}", *(f"acl={ids[name][0]}:{perms}" for name, perms in layout.ACL_OF_MOUNT[login].items())]
    znodes = [layout.znode("/app", layout.PUBLISHED, "keep"), *layout.list_subtree_znodes("/app", [], has_writers=True)]
    tree.Tree([str(ZKCLI), "-server", server.hosts, "-o", options["publisher"][0]], ids, is_dry_run=False).lay_out(znodes)
    publisher, writer = (new_mount(login, hosts=f"{server.hosts}/app", options=options[login]) for login in options)
    (writer / "shared/jobs").mkdir()
    for name in "shared/lock", "shared/jobs/lock":
        assert "Permission denied" in bench.run(["flock", publisher / name, "true"], check=False).stderr
        bench.run(["flock", writer / name, "true"])
        (publisher / name).unlink()
