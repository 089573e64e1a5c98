# SPDX-License-Identifier: Apache-2.0
# rsync -a and tar -p restore modes and links, and root also restores owners. A read-only file or directory is no obstacle.
from=$TMPDIR/from
mkdir -p "$from"/{team,spool,sealed}
for name in key hook frozen team/notes sealed/note; do echo "$name" >"$from/$name"; done
ln -s key "$from/link"
ln -s /nowhere "$from/team/dangling"
chown -hR 1234:77 "$from"
chown -h 5:6 "$from/hook" "$from/link"
(cd "$from" && chmod 600 key && chmod 4755 hook && chmod 444 frozen && chmod 2750 team && chmod 1777 spool && chmod 555 sealed)
tar -C "$from" -cf "$TMPDIR/from.tar" .

for user in 0 1234; do
    install -d -o $user -g $user $user/rsync $user/tar
    as_user $user rsync -a "$from/" $user/rsync
    as_user $user tar -C $user/tar -xpf "$TMPDIR/from.tar"
done
converge
listing "$THERE"
as_user 5 cat "$THERE/0/tar/link" 2>&1 | grep -o 'Permission denied'

# Another host finds nothing to do, then applies changes.
for user in 0 1234; do as_user $user rsync -aic --no-times "$from/" "$THERE/$user/rsync" | grep -v '^\.L\.\.T' || true; done
chmod 640 "$from/key"
echo more >>"$from/frozen"
ln -sfn hook "$from/link"
for user in 0 1234; do
    as_user $user rsync -a "$from/" "$THERE/$user/rsync"
    as_user $user tar -C "$THERE/$user/tar" -xpf "$TMPDIR/from.tar" ./key ./frozen ./link
done
converge
