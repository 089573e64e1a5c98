#!/bin/sh
# Starts three servers on this machine, mounts them, and kills the leader.
# See ../ensemble.sh for BIN and PORT.
# shellcheck source=examples/ensemble.sh
. "$(dirname "$0")/../ensemble.sh"

# Waits until $1 servers serve, and prints their roles.
await_modes() {
    await serve "$1"
    modes | sort | uniq -c | sed 's/^ *//'
}

echo '$ three servers start'
for n in 1 2 3; do
    start $n
done
await_modes 3

echo '$ a mount that knows all three'
mount_as mnt
mkdir "$dir/mnt/app"
echo 'written to three' >"$dir/mnt/app/value"
cat "$dir/mnt/app/value"

echo '$ kill -9 of the leader'
for n in 1 2 3; do
    [ "$(mode $n)" = leader ] && killed=$n
done
kill -9 "$(cat "$dir/$killed/data/zookeeper_server.pid")"
echo 'written to two' >"$dir/mnt/app/value"
cat "$dir/mnt/app/value"
await_modes 2

echo '$ it comes back'
start "$killed"
await_modes 3

echo '$ and has what it missed: a second mount, on that server alone'
unmount "$dir/mnt"
zkfs "127.0.0.1:$((PORT + killed - 1))" "$dir/mnt"
cat "$dir/mnt/app/value"
