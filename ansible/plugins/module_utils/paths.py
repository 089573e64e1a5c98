# SPDX-License-Identifier: Apache-2.0
"""Names the files that both the control machine and the modules on the hosts refer to."""
import re

HEADER = "# Ansible manages this file, through the collection zkfs.hosts.\n"
# This line begins a host's certificate file, and names the CA without the need to parse a certificate on the host.
AUTHORITY_LINE = "# authority: "

SERVER_DIRECTORY = "/etc/zkserver"
CLIENT_DIRECTORY = "/etc/zkfs"
UNIT_DIRECTORY = "/etc/systemd/system"
# This is the data directory of the packages, and the default of zkserver_data_dir.
DATA_DIRECTORY = "/var/lib/zkserver"
CONFIG = f"{SERVER_DIRECTORY}/zoo.cfg"
CLIENT_PORT = 2281

STATE_DIRECTORY = "/var/lib/zkfs-hosts"
# This file marks a host as deployed. It has fingerprints of the logins that the ACLs in the tree are known to admit.
LOGINS = f"{STATE_DIRECTORY}/logins"
# This file says that an ensemble has existed, so that empty servers must not found another.
FORMED = f"{STATE_DIRECTORY}/formed"
# This file has fingerprints of the passwords and CAs that are being replaced.
RETIRING = f"{STATE_DIRECTORY}/retiring"
# This directory has copies of the host's own files, from before the playbook or a follower replaced them.
ORIGINALS = f"{STATE_DIRECTORY}/originals"


def stamp_of(unit: str) -> str:
    """A stamp says which settings a unit runs with. Unlike a handler's notification, it survives an interrupted run."""
    return f"{STATE_DIRECTORY}/{unit}.applied"


def member_of(unit_text: str) -> str:
    """Returns the file in which its group remembers the follower of this unit, relative to the subtree, or "" for another file."""
    found = re.search(r'^Description=Configuration of \S+ from (\S+)$.*^    "--group=\1/([^"]+)" "--name=([^"]+)"', unit_text, re.M | re.S)
    return f"{found[2]}/members/{found[3]}" if found else ""


def tls_options(directory: str) -> str:
    return f"tls,tls_ca={directory}/ca.pem,tls_cert={directory}/host.pem"


ADMIN_OPTIONS = f"{tls_options(SERVER_DIRECTORY)},auth_file={SERVER_DIRECTORY}/admin.auth"
