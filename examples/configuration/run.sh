#!/bin/sh
# Three hosts follow one configuration file; a fourth changes it, and then publishes several files at once.
# shellcheck source=examples/setup.sh
. "$(dirname "$0")/../setup.sh"
here=$(dirname "$0")

# What an application would do with its new configuration. Here it only says so.
cat >"$dir/apply.sh" <<'END'
#!/bin/sh
echo "$1 listens on $(sed -n 's/^port=//p')" >>"$2"
END
chmod +x "$dir/apply.sh"

# All three have applied it.
applied() {
    for host in web1 web2 web3; do
        [ "$(tail -n 1 "$dir/$host.log")" = "$host listens on $1" ] || return 1
    done
}

mount_as admin -o posix
mkdir "$dir/admin/configuration"
cat >"$dir/admin/configuration/app.conf" <<'END'
# read by all web servers
port=8080
END

for host in web1 web2 web3; do
    mount_as $host -o posix
    : >"$dir/$host.log"
    background "$here/follow.sh" "$dir/$host/configuration/app.conf" \
        "$dir/apply.sh" $host "$dir/$host.log"
done
await applied 8080
echo '$ three hosts run with the configuration'
tail -q -n 1 "$dir"/web?.log

echo '$ sed -i on a fourth'
sed -i s/8080/8081/ "$dir/admin/configuration/app.conf"
await applied 8081
tail -q -n 1 "$dir"/web?.log

echo '$ too large to be a znode: refused, and nobody sees half of it'
head -c 2000000 /dev/zero 2>/dev/null >"$dir/admin/configuration/app.conf" || echo refused
cat "$dir/web1/configuration/app.conf"

# Writes a version into a directory of its own, then renames a link to it over "current".
publish() (
    cd "$dir/admin/configuration"
    mkdir "$1"
    echo "certificate $1" >"$1/cert.pem"
    (umask 077 && echo "key $1" >"$1/key.pem")
    ln -s "$1" new
    mv -T new current
)

# The host resolves the link once, by changing into it, so both files are of one version.
show() (
    cd -P "$dir/$1/configuration/current" 2>/dev/null && echo "$1 has $(cat cert.pem) and $(cat key.pem)"
)

has_version() {
    [ "$(show "$1")" = "$1 has certificate $2 and key $2" ]
}

for version in v1 v2; do
    echo "\$ publish $version: two files, one rename"
    publish $version
    for host in web1 web2 web3; do
        await has_version $host $version
        show $host
    done
done
echo '$ the key is private on every host'
stat -L -c %A "$dir/web1/configuration/current/key.pem"

rm -r "$dir/admin/configuration"
