# SPDX-License-Identifier: Apache-2.0
"""The Ansible collection's directory of secrets."""
import datetime
from types import SimpleNamespace

import pytest

from harness.collection import Refusal, Site, issuer, plan, settings, store
from harness.samples import each_release


@pytest.fixture(autouse=True)
def time_of_the_sample(sample, monkeypatch):
    """The sample's certificates would otherwise be due for renewal one day. New ones must be valid at that time too."""
    make_plan, time = plan.make_plan, datetime.datetime.fromisoformat(sample.read_note("time"))
    monkeypatch.setattr(plan, "make_plan", lambda survey, secrets, _: make_plan(survey, secrets, time))
    monkeypatch.setattr(issuer, "datetime", SimpleNamespace(**{**vars(datetime), "datetime": SimpleNamespace(now=lambda _: time)}))


@each_release("secrets")
@pytest.mark.parametrize("name", ["secrets", ".secrets"])
def test_secrets_are_found_and_none_is_replaced(sample, name):
    directory = (sample / "secrets").rename(sample / name)
    assert store.find_default(str(sample.path), []) == name
    site = Site(sample.path, zkfs_secrets=name)
    secrets = site.store.read_secrets(site.list_hosts())
    assert secrets.has_formed
    # The site's hosts are bare, so a plan for a formed ensemble would be refused.
    (directory / "formed").unlink()
    files = {file.name: file.read_text() for file in directory.iterdir()}
    assert secrets.passwords.current == {login: files[f"{login}.password"].strip() for login in settings.LOGINS}
    assert secrets.host_pems == {host: files[f"{host}.pem"] for host in site.groups}
    made = site.plan()
    assert (made["new_passwords"], made["creates_ca"], made["requests"]) == ([], False, {})
    site.groups["added"] = ["zkfs_followers"]
    site.create_secrets(site.plan())
    assert site.plan()["requests"] == {}
    assert {file: (directory / file).read_text() for file in files} == files


@each_release("secrets", since="0.9.0")
def test_secrets_are_refused_to_another_deployment(sample):
    (sample / "secrets/formed").unlink()
    with pytest.raises(Refusal, match=r"belong to another deployment \(/app zk1,zk2,zk3\)"):
        Site(sample.path, zkfs_subtree="/other").plan()
