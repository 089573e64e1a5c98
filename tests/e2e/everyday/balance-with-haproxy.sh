# SPDX-License-Identifier: Apache-2.0
# A map and a page that haproxy reads when it starts, and when it is told to start again.
port=$(free_port)
echo '/old /new' > paths.map
cat > haproxy.cfg <<END
defaults
    mode http
    timeout client ${TIMEOUT}s
    timeout connect ${TIMEOUT}s
    timeout server ${TIMEOUT}s
frontend all
    bind 127.0.0.1:$port
    http-request redirect location %[path,map(paths.map)] if { path,map(paths.map) -m found }
    http-request return status 200 content-type text/plain file tree/etc/app.conf
END
haproxy -W -db -f haproxy.cfg 2> "$TMPDIR/errors" &
get() { curl -fs -w '%{http_code} %{redirect_url}\n' "127.0.0.1:$port$1"; }
soon get /
get /old
get /
echo '/old /newer' > "$THERE/paths.map"
soon grep newer paths.map
soon grep -q 'Loading success' "$TMPDIR/errors" # until then the master ignores the signal
kill -USR2 $!
is_newer() { get /old | grep newer; }
soon is_newer
get /old
rm haproxy.cfg
