# SPDX-License-Identifier: Apache-2.0
"""What the documentation shows of a terminal: blocks of Markdown, and the examples of manual pages.
Each block of Markdown says what it is:

    console     `$ `, or with the name of a host `zk1$ ` and `zk1# `, begins a command, `> ` goes on
                with it, everything else is what it prints. `each# ` is typed on zk1, zk2 and zk3 in turn,
                and `web# ` on web1 and web2
    sh          a script that prints nothing, or commands that another test runs (ELSEWHERE)
    ini FILE    the whole of a file, on every host; any language will do
    ini >>FILE  what is added to it
    others      nothing for a terminal
"""
import itertools
import re
from dataclasses import dataclass, field, replace
from pathlib import Path

from .bench import REPO

PAGES = [
    "README.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    *sorted(str(path.relative_to(REPO)) for path in REPO.glob("docs/**/*.md")),
    *sorted(str(path.relative_to(REPO)) for path in REPO.glob("docs/man/*")),
    *sorted(str(path.relative_to(REPO)) for path in REPO.glob("examples/**/README.md")),
]

# How a command begins that no transcript runs, the file that runs it, and how it stands there.
ELSEWHERE = {
    "curl -fOJ -H 'Authorization: digest": (
        "tests/e2e/server/test_upkeep.py",
        "curl -fOJ -H 'Authorization: digest",
    ),
    "curl --fail-with-body -H 'Authorization: digest": (
        "tests/e2e/server/test_restore.py",
        'get("/commands/restore", method="POST"',
    ),
    "zkserver txnlog chop": ("tests/e2e/server/test_tools.py", '"txnlog", "chop", "-z"'),
    'zkserver restore "$(zkserver snapshot)"': ("tests/e2e/server/test_upkeep.py", 'tool("restore", tool("snapshot")[1].strip())'),
    "make run": ("tests/e2e/mount/test_life.py", "bench.run(MAKE_RUN"),
    "make stop": ("tests/e2e/mount/test_life.py", '["make", "stop"'),
    **dict.fromkeys(
        ["echo hello > mnt/", "build/bin/zkcli get /greeting", "inotifywait -q -e close_write mnt/",
         "build/bin/zkcli set /greeting", "cat mnt/"],
        ("tests/e2e/docs/test_quick_start.py", 'read_blocks("README.md")'),
    ),
    **dict.fromkeys(
        ["zkfsctl lock /mnt/zk/nightly -- ./nightly-job  ", "zkfsctl publish new.conf /mnt/zk/web.conf",
         "zkserver export --before-delete /app/db >", "systemctl reload zkfs@mnt-zk  ",
         "inotifywait -m -e close_write,moved_to /mnt/zk  ", "mkdir -p /mnt/zk && mount", "ls -l /mnt/zk  ", "umount /mnt/zk"],
        ("tests/e2e/docs/test_deploy.py", 'read_blocks("README.md")'),
    ),
    **dict.fromkeys(
        ["sudo apt install ansible", "ansible-galaxy ", "ansible-playbook ", "ssh ci sudo zk", "mv -n secrets/", "rm secrets/"],
        ("tests/ansible/deployment.py", '"docs/ansible.md"'),
    ),
    "export PATH=": ("tests/e2e/harness/machines.py", '"PATH": '),
    "apt install ./zk": ("tests/packages/story", "dpkg -i ./*.deb"),
    "make install": ("tests/e2e/install/test_install.py", 'make("install"'),
    "dnf install ./zkfs-": ("tests/packages/rpm", "dnf install "),
    "ss -Hltn ": ("tests/packages/checks.sh", "^ss -Hltn "),
    "mkdir zkfs; tar ": ("tests/packages/guest", "--strip-components=1 -xf"),
    "zkfs/install": ("tests/packages/installed", "tree/install"),
    "scripts/deps build run": ("Makefile", "scripts/deps build run"),
    "make sim": ("tests/run-all", 'make("sim", "sim '),
    "make": ("tests/run-all", 'build("rel"'),
    "examples/": ("tests/e2e/docs/test_examples.py", '"run.sh"'),
    "(echo 10.0.0.7:8000 >&9; exec ./server)": ("examples/service-discovery/run.sh", ".zk/service/"),
    "systemctl restart zkserver": ("tests/packages/story", "systemctl restart zkserver"),
    "zkserver start": ("docs/server/setup.md", "zkserver start zoo$n.cfg"),
    "zkserver check ": ("tests/e2e/server/test_check.py", 'read_blocks("docs/server/setup.md")'),
    "zkcli -server zk1,zk2,zk3 members": ("tests/e2e/cli/test_members.py", '"members"]'),
    "zkserver check-config": ("tests/packages/story", "zkserver check-config"),
    "zkfs zk1:2181,zk2:2181,zk3:2181 /mnt/zk -o kerberos": ("tests/e2e/security/test_mount_sasl.py", '"kerberos", f"kerberos_keytab='),
    "zkcli -server zk1:2181 -o kerberos": ("tests/e2e/security/test_cli_sasl.py", '"-o", "kerberos", "whoami"'),
    "flock ": ("examples/distributed-lock/run.sh", "flock "),
}

# The release step applications runs their commands, by harness/applications.py.
APPLICATION_PAGES = ["docs/mount/applications.md", "examples/dubbo/README.md", "examples/solr/README.md"]
# docs/test_least_privilege.py plays this page.
LEAST_PRIVILEGE = "docs/reference/least-privilege.md"

_FENCE = re.compile(r"^```([^\n]*)\n(.*?)^```$", re.M | re.S)
_EXAMPLES = re.compile(r"^\.Sh EXAMPLES\n(.*?)^\.Sh ", re.M | re.S)
_DISPLAY = re.compile(r"^\.Bd -literal[^\n]*\n(.*?)^\.Ed$", re.M | re.S)
_PROMPT = re.compile(r"^(?:\$|(\w+)[$#]) ")
END = "--- done ---"
MEMBERS = ["zk1", "zk2", "zk3"]
WEB_HOSTS = ["web1", "web2"]
_HOSTS_OF_PROMPT = {"each": MEMBERS, "web": WEB_HOSTS}


@dataclass
class Step:
    command: str
    host: str = ""  # "*": each
    expected: list = field(default_factory=list)


def read_blocks(page):
    """(kind, text) of each."""
    text = (REPO / page).read_text()
    if page.endswith(".md"):
        return _FENCE.findall(text)
    examples = "".join(_EXAMPLES.findall(text)).replace(r"\e", "\\").replace(r"\&", "")
    shown = _DISPLAY.findall(re.sub(r"^# ", "$ ", examples, flags=re.M))
    return [("console" if block.startswith("$ ") else "text", block) for block in shown]


def runs_elsewhere(page, command):
    """Also if it is a part of the example whose page this is, or a release step types the page."""
    if page in APPLICATION_PAGES:
        return True
    if any(Path(page).name in (REPO / file).read_text() for file in ("tests/packages/story", "tests/kubernetes/node.py")):
        return True
    example = (REPO / page).with_name("run.sh")
    if example.exists() and Path(command.split()[0]).name in example.read_text():
        return True
    return any(
        command.startswith(begin) and text in (REPO / file).read_text()
        for begin, (file, text) in ELSEWHERE.items()
    )


def set_up_ensemble(hosts):
    """The steps that make an ensemble of them, as the page for it has them."""
    steps = itertools.takewhile(lambda step: step.host in ("*", *hosts), read_steps("docs/server/setup.md"))
    for step in steps:
        for host in hosts if step.host == "*" else [step.host]:
            yield replace(step, host=host)


def is_played(page, kind, text):
    """Whether a transcript has to run this block."""
    if kind == "sh":
        return not all(runs_elsewhere(page, line) for line in text.splitlines())
    return kind == "console"


def read_steps(page):
    """What is to be done for all blocks of a page, in their order."""
    steps = []
    for kind, text in read_blocks(page):
        language, _, file = kind.partition(" ")
        if file:
            target = file if file.startswith(">>") else f">{file}"
            steps.append(Step(f"cat {target} <<'{END}'\n{text}{END}", "*"))
        elif language == "sh" and is_played(page, kind, text):
            steps.append(Step(text.rstrip()))
        elif language == "console":
            steps += _read_console(text)
    return steps


def _read_console(text):
    steps = []
    for line in text.splitlines():
        if prompt := _PROMPT.match(line):
            steps.append(Step(line[prompt.end() :], prompt[1] or ""))
        elif line.startswith("> ") or steps[-1].command.endswith("\\"):
            steps[-1].command += f"\n{line.removeprefix('> ')}"
        else:
            steps[-1].expected.append(line)
    return [replace(step, host=host) for step in steps for host in _HOSTS_OF_PROMPT.get(step.host, [step.host])]
