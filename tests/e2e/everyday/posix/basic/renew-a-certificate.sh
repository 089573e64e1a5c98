# SPDX-License-Identifier: Apache-2.0
# certbot's layout: live/ has links to the numbered files in archive/, and a renewal removes each link and creates it again.
# The new key gets the group and group permissions of the old one.
mkdir -m 700 archive live
mkdir archive/example.org live/example.org
issue() {
    (umask 077 && set -C && echo "key $1" >archive/example.org/privkey$1.pem)
    echo "certificate $1" >archive/example.org/cert$1.pem
    for name in privkey cert; do
        rm -f live/example.org/$name.pem
        ln -s ../../archive/example.org/$name$1.pem live/example.org/$name.pem
    done
}
read_as() {
    converge
    for name in cert privkey; do as_user $1 cat "$THERE/live/example.org/$name.pem" || true; done
}
issue 1
read_as 0
read_as 33
chmod 755 archive live
read_as 33
chgrp 33 live/example.org/privkey.pem
chmod 640 live/example.org/privkey.pem
read_as 33
issue 2
chown --reference archive/example.org/privkey{1,2}.pem
chmod --reference archive/example.org/privkey{1,2}.pem
read_as 33
read_as 34
realpath "$THERE"/live/example.org/*
