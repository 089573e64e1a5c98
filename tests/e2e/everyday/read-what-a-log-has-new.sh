# SPDX-License-Identifier: Apache-2.0
# logtail remembers inode and offset, and goes on in the renamed file first.
seq 3 > log
logtail2 -f log -o "$TMPDIR/offset"
echo 4 >> "$THERE/log"
soon grep 4 log
logtail2 -f log -o "$TMPDIR/offset"
logtail2 -f log -o "$TMPDIR/offset"
echo 5 >> log
mv log log.1
echo 6 > log
logtail2 -f log -o "$TMPDIR/offset"
# By default File::Tail reopens a file after ten idle intervals, and prints it again.
perl -MFile::Tail -e '
    my $log = File::Tail->new(name => "log", interval => 0.1, maxinterval => 0.2, tail => -1, resetafter => 3600);
    $| = 1; print $log->read for 1 .. 3' > "$TMPDIR/seen" &
soon grep 6 "$TMPDIR/seen"
echo 7 >> log
soon grep 7 "$TMPDIR/seen"
soon grep 7 "$THERE/log" # the other mount has seen the rotation
echo 8 >> "$THERE/log"
wait
cat "$TMPDIR/seen"
