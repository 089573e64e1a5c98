# SPDX-License-Identifier: Apache-2.0
"""Loopback ports for tests. Whoever was given one may listen on it only later, or not all the time. So all of a user's
test processes take theirs from one counter in a file, and a port is given again only after all the others."""
import fcntl
import os
import socket

# Below the range that outgoing connections come from.
PORTS = range(10001, 32001)
COUNTER = f"/tmp/zkfs-e2e-next-port.{os.getuid()}"


def is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def take_next(count):
    """Returns the next so many ports in a row, whether or not they are free."""
    with open(COUNTER, "a+", encoding="ascii") as counter:
        fcntl.flock(counter, fcntl.LOCK_EX)
        counter.seek(0)
        first = int(counter.read() or PORTS.start)
        first = first if first + count <= PORTS.stop else PORTS.start
        counter.truncate(0)
        counter.write(str(first + count))
    return range(first, first + count)


def free_ports(count):
    """Returns the first of so many ports in a row that nobody listens on and nobody else was given."""
    while True:
        ports = take_next(count)
        if all(map(is_free, ports)):
            return ports.start


def free_port():
    return free_ports(1)


if __name__ == "__main__":
    print(free_port())
