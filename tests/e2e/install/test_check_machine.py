# SPDX-License-Identifier: Apache-2.0
"""make run and make test check the machine before they install or build. tests/packages/clone runs them in full."""
import pytest

from harness.bench import REPO
from harness.namespaces import LET_GO_OF_MOUNTS

NO_DEVICE = ["unshare", "-m", "sh", "-c", LET_GO_OF_MOUNTS + 'mount --bind /etc/passwd /dev/fuse -o ro && exec "$@"', "sh"]
NO_CAPABILITY = ["setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin"]


@pytest.mark.parametrize("prefix, cause", [(NO_DEVICE, "/dev/fuse is missing"), (NO_CAPABILITY, "CAP_SYS_ADMIN")], ids=["device", "capability"])
def test_a_lack_is_reported_first(bench, prefix, cause):
    bench.run(["cp", "-a", "Makefile", "mk", "scripts", bench.folder], cwd=REPO)
    bench.path("scripts/deps").write_text("#!/bin/sh\necho would install; exit 1\n")

    def make(target, no_skips=""):
        done = bench.run([*prefix, "make", target], env={"NO_SKIPS": no_skips}, check=False)
        assert done.returncode != 0 and done.stderr.startswith(cause)
        return done

    run = make("run")
    assert run.stdout == "" and "--cap-add SYS_ADMIN" in run.stderr and "build/bin/zkserver start" in run.stderr
    assert make("test").stdout == "would install\n"
    assert make("test", no_skips="1").stdout == make("check-ci").stdout == ""
