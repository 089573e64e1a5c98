# SPDX-License-Identifier: Apache-2.0
"""The local directory as the judge. Each story of everyday/ runs once in a local directory, and once
on two mounts of one tree, where its $THERE is the second one: it must print the same and leave the
same files in both mounts and in ZooKeeper. mount/test_everyday.py has what is not the same.
The scripts of everyday/posix run with -o posix, and must also leave the same modes, owners and links."""
import fcntl
import re
from pathlib import Path

import pytest

from harness.bench import REPO
from harness.files import metadata_on_disk, tree_on_disk
from harness.namespaces import ON_HOST_NETWORK
from harness.servers import KINDS
from harness.tree import tree_in_zookeeper
from harness.waiting import NO_FILE, NO_ZNODE, TIMEOUT, wait_for

TELL = Path(__file__).parents[1] / "harness" / "story.sh"
STORIES = Path(__file__).parents[1] / "everyday"
# Where npm installs what the stories of npm/ are about.
PACKAGES = "chokidar express nodemon prettier proper-lockfile rollup typescript write-file-atomic"
MODULES = REPO / "build" / "programs" / "node_modules"

# What differs between two runs in the same place, too.
CHANCE = [
    (re.compile(r"(?<=: line )\d+: +\d+ (?=Terminated|Killed)"), "N: PID "),
    (re.compile(r"(?<=127\.0\.0\.1:)\d+"), "PORT"),
]


def stories():
    """The scripts of basic/ need only the programs that make test installs. The cases of one script share a worker, which
    runs it in a local directory once."""
    for story in sorted(STORIES.rglob("*.sh")):
        for kind in KINDS:
            marks = [pytest.mark.xdist_group(story.stem)]
            if kind != "zkserver":
                marks += [pytest.mark.long("the same script runs on zkserver")]
            elif story.parent.name in ("long", "npm"):
                marks += [pytest.mark.long("a slower program, or one from npm, that uses files as the others do")]
            elif story.parent.name != "basic":
                marks += [pytest.mark.programs]
            is_posix = "posix" in story.relative_to(STORIES).parts
            yield pytest.param(kind, story, is_posix, id=f"{kind}-{'posix-' * is_posix}{story.stem}", marks=marks)
        if story.parent == STORIES / "basic":
            marks = [pytest.mark.xdist_group(story.stem), pytest.mark.long("the same script runs without the option")]
            yield pytest.param("zkserver", story, True, id=f"zkserver-posix-{story.stem}", marks=marks)


def install_modules(bench):
    MODULES.parent.mkdir(parents=True, exist_ok=True)
    with open(MODULES.parent / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # others tell stories at the same time
        if not all((MODULES / package).exists() for package in PACKAGES.split()):
            argv = [*ON_HOST_NETWORK, "npm", "install", "--prefix", MODULES.parent, "--no-audit", "--no-fund"]
            bench.run(argv + PACKAGES.split())


def told(bench, story, here, there):
    """What a story prints, errors and all, and its exit status."""
    private = bench.path(f"tmp-{here.parent.name}")
    private.mkdir()
    done = bench.run(
        [TELL, story, here, there],
        cwd=private,
        check=False,
        env={"TMPDIR": str(private), "HOME": str(private), "NODE_PATH": str(MODULES), "TIMEOUT": str(int(TIMEOUT))},
        timeout=2 * TIMEOUT,  # so that the script can report which wait failed
    )
    output = done.stdout
    for folder, name in ((here, "HERE"), (there, "HERE"), (private, "TMP")):
        output = output.replace(str(folder), name)
    for pattern, name in CHANCE:
        output = pattern.sub(name, output)
    return f"{output}exit status {done.returncode}\n"


judged = {}  # story -> what it says and leaves in a local directory


def judge(bench, story):
    if story not in judged:
        local = bench.path("local") / "work"
        local.mkdir(parents=True)
        expected = told(bench, story, local, local)
        assert expected.endswith("exit status 0\n"), f"the story is wrong:\n{expected}"
        judged[story] = expected, tree_on_disk(local), metadata_on_disk(local)
    return judged[story]


@pytest.mark.parametrize("server_kind, story, is_posix", stories())
def test_same_as_in_a_local_directory(bench, new_mount, zk, story, is_posix):
    if story.parent.name == "npm":
        install_modules(bench)
    for folder in (bench.folder, bench.folder.parent):
        folder.chmod(0o755)  # for scripts that run commands as other users
    expected, left, metadata = judge(bench, story)

    options = ["posix", "allow_other"] if is_posix else []
    here, there = (new_mount(name, options=options) / "work" for name in ("here", "there"))
    here.mkdir()
    wait_for("the other mount knows the directory", there.is_dir)
    assert told(bench, story, here, there) == expected
    assert tree_on_disk(here) == left
    wait_for("the same in the other mount", lambda: tree_on_disk(there) == left, ignoring=NO_FILE)
    wait_for("the same in ZooKeeper", lambda: tree_in_zookeeper(zk, "/work") == left, ignoring=NO_ZNODE)
    if is_posix:
        assert metadata_on_disk(here) == metadata
        wait_for("the same metadata in the other mount", lambda: metadata_on_disk(there) == metadata, ignoring=NO_FILE)
