#!/bin/sh
# balance.sh SERVICE ADDRESS DIR: runs a haproxy on ADDRESS in front of the instances of SERVICE. Its files are in DIR.
export HERE="${0%/*}" ADDRESS="$2" DIR="$3"
trap 'kill $! 2>/dev/null; wait; kill "$(cat "$DIR/haproxy.pid")"; rm "$DIR/haproxy.pid"' EXIT
trap 'exit 1' INT TERM
rm -f "$DIR/haproxy.cfg" # so that the first version starts haproxy
# shellcheck disable=SC2016 # zkfsctl's shell expands
PATH=$PATH:$HERE/../../build/bin zkfsctl follow "$1" --to "$DIR/haproxy.cfg" \
    --render '"$HERE/haproxy-config"' --check 'haproxy -c -f "$ZKFS_FILE"' -- "$HERE/reload-haproxy" &
wait $!
