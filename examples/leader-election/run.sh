#!/bin/sh
# Three hosts elect a leader. Each leader is killed, and another takes over.
# shellcheck source=examples/setup.sh
. "$(dirname "$0")/../setup.sh"
here=$(dirname "$0")

mount_as admin
mkdir "$dir/admin/election"
: >"$dir/log"

leads() {
    [ "$(tail -n 1 "$dir/log")" = "$1 leads" ] && grep -qsx "$1" "$dir/admin/election/leader"
}

# campaign.sh runs zkfsctl lock --campaign.
candidate() {
    mount_as "$1"
    background "$here/campaign.sh" "$dir/$1/election" "$1" sh -c "echo $1 leads >>'$dir/log'; exec sleep 1000"
}

candidate host1
leader=$!
await leads host1
for host in host2 host3; do
    candidate $host
    echo "\$ cat election/leader"
    cat "$dir/admin/election/leader"
    echo "\$ $host is a candidate, and the leader is killed"
    kill -9 "$leader"
    leader=$!
    await leads $host
done
cat "$dir/log"
stop_jobs

echo '$ the bare mechanism'
exec 9>"$dir/host1/election/.zk/ephemeral/bare" && echo host1 leads
true 2>/dev/null 9>"$dir/host2/election/.zk/ephemeral/bare" || echo host2 does not
exec 9>&-
await rmdir "$dir/admin/election" 2>/dev/null
