# SPDX-License-Identifier: Apache-2.0
# nginx keeps descriptors open; when a file changes, also elsewhere, it sends the new version whole once it has looked again.
port=$(free_port)
mkdir www
seq 1000 > www/page
cat > "$TMPDIR/nginx.conf" <<END
daemon off; master_process off; pid $TMPDIR/pid; error_log $TMPDIR/errors; user root;
events {}
http {
    access_log off; sendfile on;
    open_file_cache max=100; open_file_cache_valid 1s;
    server { listen 127.0.0.1:$port; root $PWD/www; }
}
END
nginx -e "$TMPDIR/errors" -c "$TMPDIR/nginx.conf" &
get() { curl -s "127.0.0.1:$port/page"; }
soon get
get | md5sum
seq 2000 > "$THERE/www/page"
whole() { seq "$1" | cmp - <(get); }
soon whole 2000
seq 30 > www/page
soon whole 30
seq 5000 > www/new && mv www/new www/page
soon whole 5000
curl -sr 0-9 "127.0.0.1:$port/page"
curl -so /dev/null -w '%{http_code}\n' "127.0.0.1:$port/none"
