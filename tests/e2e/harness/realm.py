# SPDX-License-Identifier: Apache-2.0
"""A Kerberos realm of a test's own: a KDC on loopback, with its files in one folder."""
import calendar
import re
import socket
import struct
import time

from .ports import free_port
from .waiting import wait_for

NAME = "TEST.ZK"
# Another name of localhost, with the fixture with_aliases.
ALIAS = "zk.example.test"

KRB5 = """[libdefaults]
default_realm = {name}
dns_lookup_kdc = false
rdns = false
dns_canonicalize_hostname = false
udp_preference_limit = 1
clockskew = {skew_s}
[realms]
{name} = {{
  kdc = 127.0.0.1:{port}
}}
[domain_realm]
localhost = {name}
"""
KDC = """[kdcdefaults]
kdc_listen = 127.0.0.1:{port}
kdc_tcp_listen = 127.0.0.1:{port}
[realms]
{name} = {{
  database_name = {folder}/principal
  key_stash_file = {folder}/stash
  max_renewable_life = 1d
}}
[logging]
kdc = FILE:{folder}/kdc.log
"""


class Realm:
    """skew_s: how long a ticket is taken after its end, and also how long a server may need to look at a login."""

    def __init__(self, bench, skew_s=300):
        self.bench, self.folder, self.port = bench, bench.path("realm"), free_port()
        self.folder.mkdir()
        self.kdc = None
        self.config = self.folder / "krb5.conf"
        names = {"name": NAME, "port": self.port, "folder": self.folder, "skew_s": skew_s}
        self.config.write_text(KRB5.format(**names))
        (self.folder / "kdc.conf").write_text(KDC.format(**names))
        self.environment = {
            "KRB5_CONFIG": str(self.config),
            "KRB5_KDC_PROFILE": str(self.folder / "kdc.conf"),
            "KRB5RCACHEDIR": str(self.folder),
        }
        self._run(["kdb5_util", "create", "-r", NAME, "-s", "-P", "masterpw"])

    def _run(self, argv, **environment):
        self.bench.run(argv, env={**self.environment, **environment})

    def start(self):
        self.kdc = self.bench.spawn(["krb5kdc", "-n"], "krb5kdc", env=self.environment)
        wait_for("the KDC does not answer", self._is_there)
        return self

    def stop(self):
        self.kdc.terminate()

    def _is_there(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def keytab(self, *principals):
        """A file with new keys for these, which did not exist."""
        path = self.folder / f"{principals[0].replace('/', '-')}.keytab"
        for principal in principals:
            self._run(["kadmin.local", "-q", f"addprinc -randkey {principal}"])
            self._run(["kadmin.local", "-q", f"ktadd -k {path} {principal}"])
        return path

    def rotate(self, principal, keytab, keeps_old_keys=False):
        """Gives the principal a new key and atomically replaces the keytab."""
        new = self.folder / "new.keytab"
        if keeps_old_keys:
            new.write_bytes(keytab.read_bytes())
        self._run(["kadmin.local", "-q", f"ktadd -k {new} {principal}"])
        new.replace(keytab)

    def count_service_tickets(self, service):
        issued = re.compile(rf"TGS_REQ .*ISSUE: .* for {service}@{NAME}")
        return len(issued.findall((self.folder / "kdc.log").read_text()))

    def backdate(self, cache, seconds):
        """Makes the tickets in a file cache look older to a client. They stay valid."""
        listing = self.bench.run(["klist", cache], env={**self.environment, "TZ": "UTC", "LC_ALL": "C"}).stdout
        for row in re.findall(r"(?m)^(\d\S+ \S+)  (\S+ \S+)  ", listing):
            start, end = (calendar.timegm(time.strptime(at, "%m/%d/%y %H:%M:%S")) for at in row)
            fresh, old = (struct.pack(">II", at, end) for at in (start, start - seconds))
            cache.write_bytes(cache.read_bytes().replace(fresh, old))

    def limit(self, life_s, *principals):
        """How long their tickets are good."""
        for principal in principals:
            self._run(["kadmin.local", "-q", f"modprinc -maxlife {life_s}sec {principal}"])

    def count_tickets(self, principal):
        """That the KDC has given it for its key."""
        issued = re.compile(rf"AS_REQ .*ISSUE: .* {principal}@{NAME} for krbtgt/")
        return len(issued.findall((self.folder / "kdc.log").read_text()))

    def log_in(self, principal):
        """A ticket cache of a new principal, as an environment."""
        cache = self.folder / f"{principal.replace('/', '-')}.cache"
        keytab = self.keytab(principal)
        self._run(["kinit", "-k", "-t", keytab, principal], KRB5CCNAME=f"FILE:{cache}")
        return {**self.environment, "KRB5CCNAME": f"FILE:{cache}"}
