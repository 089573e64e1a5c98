# SPDX-License-Identifier: Apache-2.0
# A site is enabled by a link on another host. nginx's worker is not root, so modes decide what it serves.
port=$(free_port)
mkdir sites-available sites-enabled www
echo public >www/page
(umask 077 && echo private >www/key)
for site in a b; do echo "location /$site/ { alias $PWD/www/; }" >sites-available/$site; done
ln -s ../sites-available/a sites-enabled/
cat >"$TMPDIR/nginx.conf" <<END
daemon off; pid $TMPDIR/pid; error_log $TMPDIR/errors; user nobody nogroup;
events {}
http {
    access_log off;
    server { listen 127.0.0.1:$port; root $TMPDIR/none; include $PWD/sites-enabled/*; }
}
END
nginx -e "$TMPDIR/errors" -c "$TMPDIR/nginx.conf" &
answers() { [ "$(curl -so /dev/null -w '%{http_code}' "127.0.0.1:$port/$1")" = "$2" ]; }
soon answers a/page 200
answers a/key 403
answers b/page 404
converge
ln -s ../sites-available/b "$THERE/sites-enabled/"
rm "$THERE/sites-enabled/a"
converge
kill -HUP $!
soon answers b/page 200
soon answers a/page 404
chmod 600 "$THERE/www/page"
soon answers b/page 403
chown nobody "$THERE/www/key"
soon answers b/key 200
rm -r sites-available
