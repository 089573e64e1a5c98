# SPDX-License-Identifier: Apache-2.0
# The repository is here. SQLite wants locks of byte ranges: a working copy cannot do without, a repository can.
svnadmin create repository
echo '[rep-sharing]
enable-rep-sharing = false' > repository/db/fsfs.conf
svn import -q -m one tree "file://$PWD/repository/trunk"
svn checkout -q "file://$PWD/repository/trunk" "$TMPDIR/work"
(
    cd "$TMPDIR/work"
    echo 'colour = blue' > etc/app.conf
    svn status
    svn commit -q -m two
    svn move -q a moved
    svn commit -q -m three
)
svn log -q "file://$THERE/repository" | cut -d '|' -f 1
svn cat -r 1 "file://$PWD/repository/trunk/etc/app.conf"
svn checkout -q "file://$PWD/repository/trunk" "$TMPDIR/second"
diff -r -x .svn "$TMPDIR/work" "$TMPDIR/second"
svnadmin verify -q repository
rm -r repository
