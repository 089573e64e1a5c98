# SPDX-License-Identifier: Apache-2.0
# OpenSSH creates a private key with mode 0600, and refuses one that others may read.
install -d -m 700 -o 1234 -g 1234 dot-ssh
ssh-keygen -q -t ed25519 -N '' -C me -f dot-ssh/id
converge
ssh-keygen -y -f "$THERE/dot-ssh/id" | cmp - dot-ssh/id.pub
chmod 644 dot-ssh/id
converge
ssh-keygen -y -f "$THERE/dot-ssh/id" 2>&1 | grep -o 'Permissions 0644'
chmod 600 "$THERE/dot-ssh/id"
converge
ssh-keygen -q -p -N passphrase -f dot-ssh/id >/dev/null

converge
listing "$THERE/dot-ssh"
as_user 5 cat "$THERE/dot-ssh/id.pub" || true
rm dot-ssh/*
