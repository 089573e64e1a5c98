# shellcheck shell=bash
# Programs that run on a mount while its daemon is replaced, and the checks that they have noticed nothing.

# soon COMMAND...: it succeeds within a minute.
soon() {
    local end=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $end ] || { "$@"; return; }
        sleep 0.1
    done
}

main_pid() { systemctl show -P MainPID "$1"; }
is_in_state() { [ "$(systemctl show -P ActiveState "$2")" = "$1" ]; }
is_not_mounted() { ! grep " $1 " /proc/self/mountinfo; }
count_processes() { grep -lx "$1" /proc/[0-9]*/comm 2>/dev/null | wc -l; }
has_processes() { [ "$(count_processes "$1")" = "$2" ]; }

# The ephemeral znodes of the registration and the lock, which a new session or a new attempt would change.
list_ephemerals() { printf dump | timeout 10 bash -c 'exec 3<>/dev/tcp/127.0.0.1/2181; cat >&3; cat <&3' | grep '^\s*/' | sort; }

# start_programs MOUNT: job.py with a bind mount in a namespace of its own, as in a container, and inotifywait.
start_programs() {
    mkdir -p "$1/app/instances" /tmp/bind
    printf 0 | tee "$1"/app/{config,lock,draft} >/dev/null
    # shellcheck disable=SC2016 # the inner shell expands
    unshare --mount sh -c 'mount --bind "$0/app" /tmp/bind && exec python3 /story/job.py "$0" /tmp/bind' "$1" \
        >/tmp/job 2>&1 &
    job=$!
    inotifywait -m -e create --format %f "$1/app" >/tmp/events 2>&1 &
    watcher=$!
    check "the job runs" soon grep -x 0 /tmp/job
    check "the watcher runs" soon grep "Watches established" /tmp/events
    list_ephemerals >/tmp/ephemerals
    zkcli stat /app/instances/job >/tmp/registration
    check "the job has a lock and a registration" test "$(wc -l </tmp/ephemerals)" = 2
}

has_same_ephemerals() {
    list_ephemerals | diff /tmp/ephemerals - && zkcli stat /app/instances/job | diff /tmp/registration -
}

# undisturbed EVENT MOUNT
undisturbed() {
    local change=change-$((++changes))
    zkcli set /app/config "$change"
    zkcli create "/app/$change" >/dev/null 2>&1
    check "$1: descriptor, working directory and bind mount show a change" soon says "$change" cat /tmp/job
    check "$1: the watcher gets an event" soon says "$change" cat /tmp/events
    check "$1: lock and registration are the same znodes" has_same_ephemerals
    check "$1: the lock is held" says 75 sh -c "flock -n -E 75 '$2/app/lock' true; echo \$?"
}

stop_programs() {
    kill "$job" "$watcher"
    wait "$job"
    check "no call of the job has failed" test $? = 0
    wait "$watcher"
    check "its unstored bytes have survived" says "before and after" zkcli get /app/draft
    zkcli deleteall /app
}
