# SPDX-License-Identifier: Apache-2.0
# Jobs end while the shell writes and reads.
stale=0
for i in {1..100}; do
    sleep "0.00$((i % 10))" &
    echo "$i" > f
    read -r seen < f
    [ "$seen" = "$i" ] || stale=$((stale + 1))
done
wait
echo "$stale old values"
tail -f f > "$TMPDIR/seen" &
soon grep 100 "$TMPDIR/seen"
kill $!
wait $! || echo "tail was ended: $?"
(sleep 0.1; echo late > g) &
wait $!
cat g
trap 'echo a signal, and $(cat f)' USR1
kill -USR1 $$
