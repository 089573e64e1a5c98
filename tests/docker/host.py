# SPDX-License-Identifier: Apache-2.0
"""The host of a confined Docker engine, and the guide's commands on it."""
import re
import subprocess
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPO = HERE.parents[1]
RELEASE = re.search(r"^release=(\S+)", (REPO / "scripts/version").read_text(), re.M)[1]
SERVER_IMAGE = f"zkserver:{RELEASE}"


def read_blocks(heading, kind="sh", page="containers.md"):
    section = (REPO / "docs" / page).read_text().split(f"# {heading}\n")[1].split("\n##")[0]
    return re.findall(rf"^```{kind}\n(.*?)^```", section, re.M | re.S)


class Host:
    def __init__(self, root):
        self.root = root

    def control(self, verb, *arguments):
        subprocess.run([HERE / "engine", verb, self.root, *arguments], check=True)

    def run(self, script, stdin="", directory="source", timeout_s=180):
        argv = [HERE / "engine", "in", self.root, "timeout", "-vk5", str(timeout_s), "bash", "-ec", f"cd {directory}\n{script}"]
        return subprocess.run(argv, input=stdin, text=True, capture_output=True)

    def sh(self, script, **options):
        done = self.run(script, **options)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout.strip()

    def wait_until(self, condition):
        self.sh(f"until {{ {condition}; }} >/dev/null 2>&1; do sleep 0.5; done")

    def remove_containers(self):
        self.sh("docker ps -aq | xargs -r docker rm -f; docker volume prune -f; docker network prune -f")
