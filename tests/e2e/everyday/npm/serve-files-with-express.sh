# SPDX-License-Identifier: Apache-2.0
# Express takes the size from stat, and then opens the file and streams that many bytes. If a shorter file is renamed over it in
# between, the answer is cut in any file system. So the versions only grow, and each has lines of its own.
cat > "$TMPDIR/serve.js" <<'END'
const express = require("express");
express().use(express.static("tree")).listen(process.argv[2], "127.0.0.1");
END
port=$(free_port)
node "$TMPDIR/serve.js" "$port" &
get() { curl -fsS "127.0.0.1:$port/logs/log"; }
soon get
get | cmp - tree/logs/log
publish() {
    seq "$(($1 * 20))" | sed "s/.*/$((1000 + $1))/" > "$THERE/tree/logs/new"
    mv "$THERE/tree/logs/new" "$THERE/tree/logs/log"
}
publish 1
converge
(for n in {2..100}; do publish "$n"; done) &
for _ in {1..100}; do
    get > "$TMPDIR/got"
    [[ $(uniq "$TMPDIR/got") = 1??? ]] || { echo "not one version:" && uniq -c "$TMPDIR/got"; }
done
wait %%
converge
get | uniq -c
