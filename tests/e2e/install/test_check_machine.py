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


@pytest.mark.parametrize("tool, command, says, refusal", [
    ("java", "java", "openjdk 17.0.15 2025-04-15", "Java 25 or later is needed, but PATH has 17.0.15."),
    ("java", "java", "openjdk 25 2025-09-16", ""),
    ("java", "java", "", "Java 25 or later is needed, but PATH has none that works."),
    ("maven", "mvn", "\033[1mApache Maven 3.8.7\033[m", "Maven 3.10 or later is needed, but PATH has 3.8.7."),
    ("maven", "mvn", "Apache Maven 4.0.0", ""),
    ("node", "node", "v20.20.2", "Node.js 26 or later is needed, but PATH has 20.20.2."),
    ("node", "node", "v26.0.0", ""),
])
def test_an_old_tool_is_refused(bench, tool, command, says, refusal):
    bench.path(command).write_text(f"#!/bin/sh\necho '{says}'\n")
    bench.path(command).chmod(0o755)
    done = bench.run([REPO / "scripts/check-machine", "tools", tool], env={"PATH": f"{bench.folder}:/usr/bin:/bin"}, check=False)
    assert (done.returncode, done.stderr.partition("\n")[0]) == (int(bool(refusal)), refusal)
