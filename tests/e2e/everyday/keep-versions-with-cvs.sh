# SPDX-License-Identifier: Apache-2.0
# The repository is here; whoever writes to it locks its folders with folders.
export CVSROOT=$PWD/repository
cvs init
(cd tree && cvs -Q import -m one project someone start)
(
    cd "$TMPDIR"
    cvs -Q checkout project
    cd project
    echo 'colour = blue' > etc/app.conf
    cvs -Q commit -m two
)
(cd "$TMPDIR" && cvs -Q -d "$THERE/repository" checkout -d second project)
diff -r -x CVS "$TMPDIR/project" "$TMPDIR/second"
cd "$TMPDIR/second"
cvs -Q log etc/app.conf | grep -c ^revision
cvs -Q update -p -r 1.1 etc/app.conf
rm -r "$CVSROOT"
