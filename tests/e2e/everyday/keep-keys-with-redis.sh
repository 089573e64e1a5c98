# SPDX-License-Identifier: Apache-2.0
# Redis renames a whole dump into place, and appends each command to a log.
start() {
    redis-server --port 0 --unixsocket "$TMPDIR/socket" --dir "$PWD" --appendonly yes --save '' \
        --appendfsync always > "$TMPDIR/log" &
    soon redis ping
}
redis() { redis-cli -e -s "$TMPDIR/socket" "$@"; }
start
for n in {1..20}; do redis rpush list "$n" > /dev/null; done
redis save
redis bgrewriteaof
rewritten() { redis info persistence | grep aof_rewrite_in_progress:0; }
soon rewritten
redis set colour red
kill %%
wait
start
redis lrange list 0 -1 | tail -n 1
redis get colour
redis shutdown save
wait
redis-check-rdb dump.rdb | grep -c 'RDB looks OK'
ls appendonlydir | wc -l
rm -r appendonlydir dump.rdb
