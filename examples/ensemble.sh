# shellcheck shell=sh
# Shared by the examples with three servers, on top of setup.sh. Each run.sh sources it:
# . "$(dirname "$0")/../ensemble.sh"
#
# BIN   as in setup.sh
# PORT  the first of nine consecutive ports (21810)
#
# Creates the zoo.cfg and data directory of three servers in $dir/1, $dir/2 and $dir/3, and starts none. start, stop and mode
# take a server's number. Running servers are stopped at exit. mount_as connects to all three.
PORT=${PORT:-21810}
ZK=127.0.0.1:$PORT,127.0.0.1:$((PORT + 1)),127.0.0.1:$((PORT + 2))
# shellcheck source=examples/setup.sh
. "$(dirname "$0")/../setup.sh"

# The three files differ only in dataDir and clientPort.
for n in 1 2 3; do
    mkdir -p "$dir/$n/data"
    echo "$n" >"$dir/$n/data/myid"
    cat >"$dir/$n/zoo.cfg" <<END
dataDir=$dir/$n/data
clientPort=$((PORT + n - 1))
clientPortAddress=127.0.0.1
tickTime=500
initLimit=10
syncLimit=5
admin.enableServer=false
server.1=127.0.0.1:$((PORT + 3)):$((PORT + 6))
server.2=127.0.0.1:$((PORT + 4)):$((PORT + 7))
server.3=127.0.0.1:$((PORT + 5)):$((PORT + 8))
END
done

start() {
    zkserver start "$dir/$1/zoo.cfg" >/dev/null 2>&1
}

stop() {
    zkserver stop "$dir/$1/zoo.cfg" >/dev/null 2>&1
}

# Prints leader or follower, or nothing if the server is down or has no leader.
mode() {
    zkserver status "$dir/$1/zoo.cfg" 2>/dev/null | sed -n 's/^Mode: //p'
}

modes() {
    for n in 1 2 3; do
        mode $n
    done
}

serve() {
    [ "$(modes | grep -c .)" -eq "$1" ]
}

stop_servers() {
    for n in 1 2 3; do
        stop $n || true
    done
}
