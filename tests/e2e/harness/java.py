# SPDX-License-Identifier: Apache-2.0
"""Services written in Java, on Debian's jars of ZooKeeper and Curator."""
import subprocess

from .servers import OTHER_APACHE, QUICK_JVM

_JARS = """zookeeper zookeeper-jute curator-client curator-framework curator-recipes
    curator-x-discovery guava jackson-annotations jackson-core jackson-databind slf4j-nop"""
CLASSPATH = ":".join(f"/usr/share/java/{jar}.jar" for jar in _JARS.split())
if OTHER_APACHE:
    # Its logger is for servers.
    CLASSPATH = ":".join([*(jar for jar in OTHER_APACHE.split(":") if "slf4j-simple" not in jar), CLASSPATH])


def compile_java(folder, sources, classpath=CLASSPATH):
    """Compiles into a new folder, with the JDK that will run the classes."""
    folder.mkdir()
    compiler = ["java", *QUICK_JVM, "-m", "jdk.compiler/com.sun.tools.javac.Main"]
    argv = [*compiler, "--release", "25", "-cp", classpath, "-d", folder, *sources]
    subprocess.run(argv, check=True)
    return folder


def java(classes, main, *arguments, jvm=()):
    """The command that runs what was compiled."""
    return ["java", *QUICK_JVM, *jvm, "-cp", f"{CLASSPATH}:{classes}", main, *arguments]
