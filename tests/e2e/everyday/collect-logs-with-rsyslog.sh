# SPDX-License-Identifier: Apache-2.0
# rsyslog follows a log by event and adds its lines to another one, which it keeps open.
mkdir logs
echo first > logs/app
cat > "$TMPDIR/conf" <<END
global(workDirectory="$TMPDIR")
module(load="imfile")
input(type="imfile" file="$PWD/logs/app" tag="app")
template(name="line" type="string" string="%msg%\n")
action(type="omfile" file="$PWD/logs/all" template="line")
END
rsyslogd -n -f "$TMPDIR/conf" -i "$TMPDIR/pid" &
soon grep first "$THERE/logs/all"
echo here >> logs/app
soon grep here "$THERE/logs/all"
echo there >> "$THERE/logs/app"
soon grep there logs/all
mv logs/app logs/app.1
# O_EXCL gives the new log its final inode number at once; see docs/mount/programs.md.
(set -C; echo new > logs/app)
soon grep new "$THERE/logs/all"
kill %%
wait
cat logs/all
