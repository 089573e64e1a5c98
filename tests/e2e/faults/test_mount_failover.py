# SPDX-License-Identifier: Apache-2.0
"""A mount that knows three servers: one of them is lost while a script writes and inotifywait
listens. No write fails, and nothing written and no change of others is lost."""
import signal

import pytest

from harness.ensemble import SHORT_LIMITS, Ensemble, Writer
from harness.mounts import Mount
from harness.scene import EXPECTED_LOG
from harness.waiting import wait_for

# One line for each round that is done.
SCRIPT = """
n=0
while [ ! -e stop ]; do
    n=$((n + 1))
    echo $n >mnt/d/value && echo $n >mnt/d/file-$n && echo $n >>mnt/d/lines || exit 1
    echo $n
done
"""


class Lines:
    """The script, and when each of its rounds was done."""

    def __init__(self, bench):
        self.bench = bench
        self.process = bench.spawn(["sh", "-c", SCRIPT], "script")

    def count(self):
        return len(self.process.log().split())

    def stop(self):
        self.bench.path("stop").touch()
        assert self.process.wait() == 0, self.process.log()[-500:]
        return self.count()


class Story:
    def __init__(self, bench, network, **settings):
        self.bench, self.network = bench, network
        servers = [network[name] for name in ("s1", "s2", "s3")]
        self.ensemble = Ensemble(bench, ["zkserver"] * 3, servers, **settings).start()
        options = ["session_timeout=12"]
        hosts = self.ensemble.hosts
        self.mount = Mount(bench, hosts, options=options, host=network["m"]).start()
        bench.sh("mkdir mnt/d mnt/theirs; echo 0 >mnt/d/value; echo 0 >mnt/d/lines")
        self.heard = self.mount.watch("theirs", "d/value")
        self.script = Lines(bench)
        self.theirs = Writer(self.ensemble, "/theirs").start()
        self.wait_for_rounds(5)

    def wait_for_rounds(self, count):
        """So many more, each begun from now on."""
        aim = self.script.count() + 1 + count
        wait_for("the script goes on", lambda: self.script.count() >= aim, pause=0.02)

    def server_of_mount(self):
        servers = {server.hosts: server for server in self.ensemble.servers}
        return wait_for("the mount is connected", lambda: servers.get(self.mount.session()["server"]))

    def recover(self):
        """Until the script writes, and a change of others is heard, again."""
        self.wait_for_rounds(1)
        heard = len(self.heard.of_kind("CREATE"))
        wait_for("others' changes are heard", lambda: len(self.heard.of_kind("CREATE")) > heard)
        self.wait_for_rounds(5)

    def finish(self):
        self.ensemble.wait_until_serving()
        rounds = self.script.stop()
        self.theirs.stop()
        for path in self.theirs.acknowledged:
            self.heard.wait(path.strip("/"), "CREATE")
        numbers = [str(n) for n in range(1, rounds + 1)]
        assert self.bench.sh("cat mnt/d/lines").split() == ["0", *numbers]
        assert self.bench.sh("cat mnt/d/value").split() == [str(rounds)]
        tree = self.ensemble.assert_equal_trees()
        assert [tree[f"/d/file-{n}"][0] for n in numbers] == [f"{n}\n".encode() for n in numbers]
        assert tree["/d/lines"][0].split() == [n.encode() for n in ["0", *numbers]]
        assert self.mount.unmount() == 0
        self.ensemble.close()


@pytest.fixture
def new_story(bench, new_network):
    bench.expect_log(*EXPECTED_LOG, r" WARN +zkc ")
    return lambda **settings: Story(bench, new_network(["s1", "s2", "s3", "m"]), **settings)


@pytest.mark.threads
def test_leader_is_killed(new_story):
    story = new_story()
    for _ in range(3):
        leader = story.ensemble.leader()
        leader.kill9()
        story.recover()
        leader.start()
    story.finish()


@pytest.mark.parametrize("who", ["leader", "server of the mount"])
@pytest.mark.slow
def test_server_stands_still(new_story, who):
    story = new_story(**SHORT_LIMITS)
    server = story.ensemble.leader() if who == "leader" else story.server_of_mount()
    server.process.signal(signal.SIGSTOP)
    story.recover()
    server.process.signal(signal.SIGCONT)
    story.finish()


@pytest.mark.parametrize("whom", ["the mount", "the other servers", "both"])
@pytest.mark.slow
def test_server_of_the_mount_is_cut_off(new_story, whom):
    story = new_story(**SHORT_LIMITS)
    name = story.server_of_mount().host.name
    others = [s.host.name for s in story.ensemble.servers if s.host.name != name]
    away = {"the mount": ["m"], "the other servers": others, "both": ["m", *others]}[whom]
    story.network.split([name], away)
    story.recover()
    story.network.heal()
    story.finish()
