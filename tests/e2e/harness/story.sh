#!/bin/bash
# Runs a story of everyday/ in a directory that it fills with a small tree first:
#
#   story.sh STORY HERE THERE
#
# HERE is where the story works. THERE is the same directory as another host sees it, and HERE itself
# on a local file system. The story fails with its first command that fails.
set -euE
exec 2>&1
TIMEOUT=${TIMEOUT:-120} # seconds after which any wait fails
trap 'echo "status $? of $BASH_COMMAND"' ERR

# What a story has started in the background ends with it.
end_jobs() {
    local pids
    mapfile -t pids < <(jobs -p)
    [ ${#pids[@]} = 0 ] || kill "${pids[@]}" 2>/dev/null || true
    wait
}
trap end_jobs EXIT

# Waits until a command succeeds: for what another host has to hear, or a daemon to do.
soon() {
    local end=$((SECONDS + TIMEOUT))
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $end ] || { echo "waited in vain: $*" && return 1; }
        sleep 0.02
    done
}

# listing DIR: prints the mode, owner, group and link target of everything below DIR.
listing() {
    find "$1" -mindepth 1 -printf '%P %M %U:%G %l\n' | LC_ALL=C sort
}

# Waits until both hosts show the same tree.
converge() {
    soon is_converged
}

is_converged() {
    [ "$(listing "$top")" = "$(listing "$THERE")" ] && diff -r --no-dereference "$top" "$THERE"
}

# as_user UID COMMAND...: runs COMMAND as that user, in the group of the same number.
as_user() {
    setpriv --reuid="$1" --regid="$1" --clear-groups "${@:2}"
}

# Prints a port that nobody listens at.
free_port() {
    python3 "$harness/ports.py"
}

make_tree() {
    mkdir -p tree/etc tree/logs tree/a/b/c/d "tree/with space"
    printf 'colour = red\nsize = 1\n' >tree/etc/app.conf
    printf '{"size": 1, "colour": "red"}\n' >tree/etc/app.json
    seq 1 3000 >tree/logs/log
    seq 5000 5020 >tree/a/b/c/d/deep
    : >tree/etc/empty
    echo odd >'tree/with space/..data'
    echo Grüße >tree/a/ü.txt
}

# Debian's programs, whatever else a machine has.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin${NODE_PATH:+:$NODE_PATH/.bin}
harness=$(dirname "$(realpath "$0")")
story=$(realpath "$1")
cd "$2"
top=$PWD
export THERE=$3
make_tree
# shellcheck disable=SC1090 # the stories have no fixed name
. "$story"
