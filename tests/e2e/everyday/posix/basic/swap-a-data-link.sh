# SPDX-License-Identifier: Apache-2.0
# Kubernetes publishes a ConfigMap by renaming a link over ..data. A watcher on another host gets MOVED_TO, and then reads
# the new version of every file.
mkdir volume
publish() {
    mkdir volume/..version_$1
    echo "port $1" >volume/..version_$1/port
    echo "host $1" >volume/..version_$1/host
    ln -s ..version_$1 volume/..data_tmp
    mv -T volume/..data_tmp volume/..data
    rm -rf volume/..version_$(($1 - 1))
}
publish 1
ln -s ..data/port ..data/host volume
converge
inotifywait -m -e moved_to,delete,create --format '%f %e' "$THERE/volume" >"$TMPDIR/events" 2>"$TMPDIR/errors" &
soon grep established "$TMPDIR/errors"
has_swaps() { [ "$(grep -c '^\.\.data ' "$TMPDIR/events")" -ge "$1" ]; }
for version in 2 3 4; do
    publish $version
    soon has_swaps $((version - 1))
    cat "$THERE"/volume/{port,host}
    converge
done
grep '^\.\.data ' "$TMPDIR/events"
