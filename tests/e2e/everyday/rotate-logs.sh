# SPDX-License-Identifier: Apache-2.0
# logrotate renames one log and empties another one in place; whoever follows them sees each line once.
mkdir logs
seq 3 > logs/renamed
seq 3 > logs/copied
cat > "$TMPDIR/conf" <<END
rotate 2
$PWD/logs/renamed {
    create
}
$PWD/logs/copied {
    copytruncate
    compress
}
END
for log in renamed copied; do
    tail -n +1 -s 0.1 -F "logs/$log" > "$TMPDIR/$log" 2> "$TMPDIR/$log.err" &
    soon grep 3 "$TMPDIR/$log"
done
truncations() { [ "$(grep -c truncated "$TMPDIR/copied.err")" -ge "$1" ]; }
for round in 1 2 3; do
    logrotate -f -s "$TMPDIR/state" "$TMPDIR/conf"
    soon truncations "$round"
    for log in renamed copied; do
        echo "after $round" >> "logs/$log"
        soon grep "after $round" "$TMPDIR/$log"
    done
done
cat "$TMPDIR/renamed" "$TMPDIR/copied"
head logs/renamed* logs/copied
zcat logs/copied.*.gz
rm logs/*.gz
