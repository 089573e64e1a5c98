# SPDX-License-Identifier: Apache-2.0
"""Runs pods/CuratorClient.java in a pod, with this machine's JDK and the jars that tests/maven pins."""
import shutil
import subprocess
from pathlib import Path

from node import REPO

JAVA = ["/java/bin/java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", "/java/jars/*"]


def share_java(cluster):
    """Copies the JDK and the jars to where all nodes see them."""
    home = Path(shutil.which("javac")).resolve().parents[1]
    shared = cluster.root / "volumes/java"
    shutil.copytree(home, shared, ignore=shutil.ignore_patterns("jmods", "src.zip", "docs", "legal", "man"))
    (shared / "jars").mkdir()
    for jar in subprocess.check_output([REPO / "tests/maven-jars", "curator"], text=True).strip().split(":"):
        shutil.copy(jar, shared / "jars")


def start_curator(node, name, namespace):
    volumes = {"java": {"hostPath": {"path": "/volumes/java"}}}
    return node.start(name, namespace=namespace, volumes=volumes, command=[*JAVA, "/pods/CuratorClient.java"])
