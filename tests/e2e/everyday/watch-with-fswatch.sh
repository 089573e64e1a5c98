# SPDX-License-Identifier: Apache-2.0
for monitor in inotify poll; do
    fswatch -m ${monitor}_monitor -l 0.1 --event Created --event Updated --event Removed -r tree > "$TMPDIR/$monitor" &
done
# Neither monitor reports that it is ready, but its first event comes after its first scan.
probe() { echo >> tree/etc/probe && grep probe "$TMPDIR/inotify" && grep probe "$TMPDIR/poll"; }
soon probe
rm tree/etc/probe
seen() { soon grep -q "$1" "$TMPDIR/inotify" && soon grep -q "$1" "$TMPDIR/poll"; }
echo more >> tree/etc/app.conf
seen etc/app.conf
echo new > "$THERE/tree/etc/new"
seen etc/new
rm "$THERE/tree/etc/empty"
seen etc/empty
for monitor in inotify poll; do grep -v '/etc$\|probe' "$TMPDIR/$monitor" | sort -u; done
