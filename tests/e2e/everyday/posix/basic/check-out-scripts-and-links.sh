# SPDX-License-Identifier: Apache-2.0
# git stores the execute bit and symbolic links, and a checkout can turn a file into a link or a link into a directory.
export GIT_AUTHOR_DATE='2020-01-01T00:00:00Z' GIT_COMMITTER_DATE='2020-01-01T00:00:00Z'
export GIT_CONFIG_GLOBAL="$TMPDIR/gitconfig"
git config --global init.defaultBranch main
git config --global user.name A
git config --global user.email a@example.org
git init -q --template= "$TMPDIR/origin"
(
    cd "$TMPDIR/origin"
    mkdir bin
    printf '#!/bin/sh\necho deployed\n' >bin/deploy
    chmod +x bin/deploy
    echo one >a.conf
    echo two >b.conf
    ln -s a.conf current
    ln -s bin tools
    git add .
    git commit -qm one
    git checkout -qb side
    chmod -x bin/deploy
    ln -sf b.conf current
    ln -sf b.conf a.conf
    rm tools
    mkdir tools
    echo three >tools/c.conf
    git add .
    git commit -qm two
    git checkout -q main
)
git clone -q --template= "file://$TMPDIR/origin" clone
git -C clone config --get-regexp 'core\.(filemode|symlinks)'
converge
"$THERE/clone/tools/deploy"
git -C "$THERE/clone" status --short
git -C "$THERE/clone" checkout -q side
converge
git -C clone status --short
listing clone | grep -v '^\.git'
chmod +x clone/b.conf
git -C clone diff --summary
git -C clone checkout -qf main
rm -rf clone/.git
