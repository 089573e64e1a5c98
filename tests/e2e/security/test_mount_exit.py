# SPDX-License-Identifier: Apache-2.0
"""The daemon exits while a background thread waits inside OpenSSL or Kerberos for a silent peer."""
import signal

from harness.disks import preload
from harness.ensemble import freeze
from harness.mounts import Mount
from harness.ports import free_port
from harness.waiting import wait_for

MOUNT_FAILED = 32


def give_up(bench, hosts, options, env):
    """Returns a daemon that has timed out, once it is in exit() or gone."""
    mount = Mount(bench, hosts, options=[*options, "mount_timeout=1"])
    daemon = bench.spawn(mount.command(), "zkfs", env={**env, **preload(bench, "slow_exit")})
    wait_for(daemon.log, lambda: not daemon.is_running() or "exit is paused" in daemon.log())
    assert "answered within 1000 ms" in daemon.log()
    return daemon


def test_exit_during_a_probe_by_tls(bench, new_server, authority):
    bench.expect_log("net closing the connection")
    port = free_port()
    server = new_server("zkserver", secureClientPort=port, **authority.stores("ssl", authority.folder / "server.pem")).start()
    options = ["tls", f"tls_ca={authority.pem}", f"tls_cert={authority.folder}/client.pem"]
    freeze(server)
    daemon = give_up(bench, f"localhost:{port}", options, {})
    server.process.signal(signal.SIGCONT)
    assert daemon.wait() == MOUNT_FAILED, daemon.log()


def test_exit_during_a_ticket_request(bench, realm):
    options = ["kerberos", f"kerberos_keytab={realm.keytab('alice')}"]
    realm.kdc.signal(signal.SIGSTOP)
    daemon = give_up(bench, f"localhost:{free_port()}", options, realm.environment)
    realm.kdc.signal(signal.SIGCONT)
    assert daemon.wait() == MOUNT_FAILED, daemon.log()
