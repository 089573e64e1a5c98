#!/bin/sh
# balance.sh SERVICE ADDRESS DIR: runs a haproxy on ADDRESS in front of the instances of SERVICE. Its files are in DIR.
export HERE="${0%/*}" ADDRESS="$2" DIR="$3"
trap 'kill $! 2>/dev/null; wait; [ ! -s "$DIR/haproxy.pid" ] || kill "$(cat "$DIR/haproxy.pid")"; rm -f "$DIR/haproxy.pid"' EXIT
trap 'exit 1' INT TERM
# After a reboot, the old process id may be another program's.
grep -qsF "$DIR/haproxy.pid" "/proc/$(cat "$DIR/haproxy.pid" 2>/dev/null)/cmdline" || rm -f "$DIR/haproxy.pid"
# The last good file serves until the list can be read. Without it, the first version starts haproxy.
if [ -f "$DIR/haproxy.cfg" ] && haproxy -q -c -f "$DIR/haproxy.cfg"; then
    ZKFS_FILE=$DIR/haproxy.cfg "$HERE/reload-haproxy" || exit
else
    rm -f "$DIR/haproxy.cfg"
fi
# shellcheck disable=SC2016 # zkfsctl's shell expands
PATH=$PATH:$HERE/../../build/bin zkfsctl follow "$1" --to "$DIR/haproxy.cfg" \
    --render '"$HERE/haproxy-config"' --check 'haproxy -c -f "$ZKFS_FILE"' -- "$HERE/reload-haproxy" &
wait $!
