# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""The Apache server that zkserver is compared with, both with its defaults and tuned."""
import subprocess
from typing import Any

from harness.servers import Server, apache_jars

VERSION = "3.9.6"  # the release of the published figures; measure them again when you change it
TUNED_JVM = ["-XX:+UseParallelGC", "-Xms2g", "-Xmx2g"]
TUNED_SETTINGS = {"serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory", "globalOutstandingLimit": 10000}
# The harness's kind of server for each side of a comparison.
SIDES = {"zkserver": "zkserver", "apache": "apache", "tuned": "apache"}


def describe() -> str:
    jdk = subprocess.check_output(["java", "--version"], text=True).split()[1]
    return f"ZooKeeper {VERSION} on JDK {jdk}"


def configure(server: Server, side: str) -> Server:
    """Prepares a server of the kind SIDES[side], which has not started."""
    if server.kind == "apache":
        server.classpath = apache_jars(VERSION)
    if side == "tuned":
        server.jvm = [*server.jvm, *TUNED_JVM]
        server.settings.update(TUNED_SETTINGS)
        server.write_config()
    return server


def sides_in(row: dict[str, Any]) -> list[Any]:
    """Returns the figures of Apache's sides. A part that bench.json keeps from an earlier run may lack the tuned one."""
    return [row[side] for side in ("apache", "tuned") if side in row]
