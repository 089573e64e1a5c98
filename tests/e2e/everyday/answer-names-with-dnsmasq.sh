# SPDX-License-Identifier: Apache-2.0
# dnsmasq hears of new files in its folder of hosts by event.
port=$(free_port)
mkdir hosts
echo 127.0.0.7 first.test > hosts/first
dnsmasq -k -p "$port" --listen-address=127.0.0.1 --bind-interfaces --no-resolv --no-hosts \
    --hostsdir="$PWD/hosts" --user=root --group=root --pid-file --log-facility="$TMPDIR/log" &
ask() {
    python3 - "$port" "$1" <<'END'
import socket, struct, sys
name = b"".join(bytes([len(part)]) + part.encode() for part in sys.argv[2].split(".")) + b"\0"
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.connect(("127.0.0.1", int(sys.argv[1])))  # so that recv fails while the port is closed
s.send(struct.pack(">6H", 1, 256, 1, 0, 0, 0) + name + b"\0\1\0\1")
answer = s.recv(512)
print(socket.inet_ntoa(answer[-4:]) if answer[7] else sys.exit("no such name"))
END
}
soon ask first.test
ask first.test
echo 127.0.0.8 second.test > hosts/second
soon ask second.test
ask second.test
echo 127.0.0.9 third.test > "$THERE/hosts/third"
soon ask third.test
ask third.test
