# SPDX-License-Identifier: Apache-2.0
# A directory whose mtime is renewed; whoever finds it old takes it over.
cat > "$TMPDIR/lock.js" <<'END'
const lockfile = require("proper-lockfile");
const options = { stale: 2000, update: 1000 };
(async () => {
    const release = await lockfile.lock("tree/etc/app.conf", options);
    console.log("held");
    while (process.argv[2] && !require("fs").existsSync(process.argv[2])) {
        await new Promise(done => setTimeout(done, 50));
    }
    await release();
    console.log("released");
})().catch(error => console.log(error.code));
END
node "$TMPDIR/lock.js" "$TMPDIR/tried" > "$TMPDIR/said" &
soon grep held "$TMPDIR/said"
sleep 2.5
(cd "$THERE" && node "$TMPDIR/lock.js")
touch "$TMPDIR/tried"
wait
cat "$TMPDIR/said"
