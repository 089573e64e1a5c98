# SPDX-License-Identifier: Apache-2.0
"""The common forms of an ensemble's zoo.cfg. tests/e2e/upgrade runs the same forms with earlier releases."""
import pytest

from harness.config_forms import FORMS


@pytest.mark.parametrize("form_type", FORMS)
def test_the_ensemble_serves_a_mount(new_scene, form_type):
    form = form_type(new_scene, clients=0)
    ensemble = form.scene.ensemble.start()
    modes = sorted(ensemble.mode(server) for server in form.servers)
    assert modes == ["follower", "follower", "leader"] + ["observer"] * len(form.observers)
    with form.mounted(form.servers[-1]) as root:
        (root / "file").write_text("value")
    assert ensemble.assert_equal_trees()["/file"][0] == b"value"
