# SPDX-License-Identifier: Apache-2.0
"""zkCli.sh, the shell that comes with Apache's server."""
from .servers import OTHER_APACHE, QUICK_JVM

# This is what Debian's zkCli.sh runs. The script itself ignores PATH and JAVA_HOME, and always takes Debian's Java.
ZKCLI = ["java", "-cp", "/etc/zookeeper/conf:/usr/share/java/zookeeper.jar", "org.apache.zookeeper.ZooKeeperMain"]
if OTHER_APACHE:
    QUIET = "-Dorg.slf4j.simpleLogger.defaultLogLevel=off"
    ZKCLI = ["java", *QUICK_JVM, QUIET, "-cp", OTHER_APACHE, "org.apache.zookeeper.ZooKeeperMain"]


def zkcli(bench, server, *commands):
    """What it prints for these commands."""
    script = "\n".join(commands) + "\nquit\n"
    done = bench.run([*ZKCLI, "-server", server.hosts], stdin=script, check=False)
    return done.stdout + done.stderr
