#!/bin/sh
# Three hosts run nginx on one configuration file. A fourth changes it, and then publishes several files at once.
# Uses PORT and the next three ports.
# shellcheck source=examples/setup.sh
. "$(dirname "$0")/../setup.sh"
here=$(cd "$(dirname "$0")" && pwd)
stop_nginx() {
    cat "$dir"/web?.etc/nginx.pid 2>/dev/null | xargs -r kill
}
before_unmount=stop_nginx

mount_as admin -o posix
mkdir "$dir/admin/configuration"
conf=$dir/admin/configuration/nginx.conf
history=$dir/admin/configuration/history
cat "$here/nginx.conf" >"$conf"

for number in 1 2 3; do
    host=web$number
    mount_as $host -o posix
    mkdir "$dir/$host.etc"
    echo "listen 127.0.0.1:$((PORT + number));" >"$dir/$host.etc/listen.conf"
    # shellcheck disable=SC2016 # zkfsctl's shell expands
    background zkfsctl follow "$dir/$host/configuration/nginx.conf" --to "$dir/$host.etc/nginx.conf" \
        --group "$dir/$host/configuration/rollout" --name $host \
        --check 'nginx -t -q -e stderr -p "${ZKFS_FILE%/*}" -c "$ZKFS_FILE"' \
        --verify "curl -fsS http://127.0.0.1:$((PORT + number))/" --settle 0 \
        -- "$here/reload-nginx" "$dir/$host.etc/nginx.pid" 2>"$dir/$host.log"
done

# Publishes its input. Prints how many hosts are in each state, since the order of their turns varies, and then what they serve.
change() {
    zkfsctl publish - "$conf" --group "$dir/admin/configuration/rollout" --hosts 3 --history "$history" --message "$1" 2>>"$dir/admin.log" |
        awk '/^web/ { sub(/:/, ""); print $2 }' | sort | uniq -c | xargs
    for number in 1 2 3; do
        curl -s "http://127.0.0.1:$((PORT + number))/"
    done | xargs
}

echo '$ three hosts start'
change start <"$here/nginx.conf"
echo '$ a good change'
sed s/first/second/ "$conf" | change 'a new text'
echo '$ a syntax error'
sed s/return/retrun/ "$conf" | change 'a typo'
echo '$ valid, but it fails every request'
sed 's/return 200/return 500/' "$conf" | change 'a wrong status'
echo '$ undo the good change'
change 'the first text again' <"$history/1"
echo '$ the log, without times and authors'
grep '^[0-9]' "$history/log" | cut -d ' ' -f 1,4-

# Writes a version into a new directory, then renames a link to it over "current".
publish() (
    cd "$dir/admin/configuration"
    mkdir "$1"
    echo "certificate $1" >"$1/cert.pem"
    (umask 077 && echo "key $1" >"$1/key.pem")
    ln -s "$1" new
    mv -T new current
)

has_version() {
    grep -qs "$1" "$dir/web1.etc/tls/key.pem"
}

background zkfsctl follow "$dir/web1/configuration/current" --to "$dir/web1.etc/tls" 2>"$dir/tls.log"
for version in v1 v2; do
    echo "\$ publish $version: two files, one rename"
    publish $version
    await has_version $version
    cat "$dir/web1.etc/tls/cert.pem" "$dir/web1.etc/tls/key.pem"
done
echo '$ the key stays private'
stat -c %A "$dir/web1.etc/tls/key.pem"

echo '$ the bare mechanism'
inotifywait -m -e close_write "$dir/web1/configuration/nginx.conf" >"$dir/events" 2>&1 &
watcher=$!
await grep -q established "$dir/events"
sed -i s/first/third/ "$conf"
await grep -q CLOSE_WRITE "$dir/events"
kill $watcher
grep -o third "$dir/web1/configuration/nginx.conf"

stop_jobs
await rm -rf "$dir/admin/configuration"
