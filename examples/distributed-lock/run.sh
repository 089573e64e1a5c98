#!/bin/sh
# One lock for two hosts, with zkfsctl and with flock(1).
# shellcheck source=examples/setup.sh
. "$(dirname "$0")/../setup.sh"

mount_as host1
mount_as host2
mkdir "$dir/host1/locks"
echo 0 >"$dir/host1/locks/number"
await test -e "$dir/host2/locks/number"

echo '$ two hosts start the nightly job at the same time'
# The job runs until the other host has given up.
mkfifo "$dir/done"
nightly() {
    zkfsctl lock "$dir/$1/locks/nightly" --nonblock -- sh -c "echo ran; cat '$dir/done'" 2>/dev/null ||
        { echo skipped; : >"$dir/done"; }
}
nightly host1 >"$dir/1.log" &
first=$!
nightly host2 >"$dir/2.log"
wait $first
sort "$dir/1.log" "$dir/2.log"

echo '$ four shells on each host add 1 to a number, ten times each'
# shellcheck disable=SC2016 # the inner shell expands
add='cd "$1" && for i in 1 2 3 4 5 6 7 8 9 10; do
    flock number sh -c "n=\$(cat number) && echo \$((n + 1)) >number"
done'
shells=
for host in host1 host2 host1 host2 host1 host2 host1 host2; do
    sh -c "$add" sh "$dir/$host/locks" &
    shells="$shells $!"
done
for shell in $shells; do
    wait "$shell"
done
# Without the lock, host2 could still show the value before host1's last change.
flock "$dir/host2/locks/number" cat "$dir/host2/locks/number"

# Takes the lock, writes its token, and keeps it.
keep() {
    # shellcheck disable=SC2016 # the inner shell expands
    background zkfsctl lock "$dir/$1/locks/number" -- sh -c 'echo "$ZKFS_FENCE" >"$0"; exec sleep 1000' "$dir/$1.token"
}

echo '$ the holder is killed; the waiter on the other host gets the lock'
keep host1
holder=$!
await test -s "$dir/host1.token"
keep host2
flock -n "$dir/host2/locks/number" true || echo "the lock is taken"
kill -9 "$holder"
await test -s "$dir/host2.token"
echo "the lock has passed on"

echo '$ its fencing token is greater'
[ "$(cat "$dir/host2.token")" -gt "$(cat "$dir/host1.token")" ] && echo yes

stop_jobs
await flock -n "$dir/host1/locks/number" true
rm -r "$dir/host1/locks"
