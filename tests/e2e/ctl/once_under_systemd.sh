#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The story of test_once.py: nginx with follow --once in ExecStartPre=, its follower, and a standby under lock.
set -eux
cd /story
PATH=/story:$PATH
mkdir zk etc
zkfs --embedded=/story/data zk -o log_file=/story/mount.log

unit() {
    printf '[Unit]\nDefaultDependencies=no\nStartLimitIntervalSec=0\n[Service]\nStandardOutput=append:/story/log\n%s\n' "$2" >"$1.service"
}
publish() {
    echo "pid /story/pid; events {} http { access_log off; server { listen 127.0.0.1:80; return $1 $2; } }" >zk/conf
}
rollout() { zkfsctl wait zk/conf --group zk/group --hosts 1 --timeout 100 | grep " $1"; }
serves() { [ "$(curl -s 127.0.0.1)" = "$1" ]; }
boot_with() {
    systemctl stop follower web
    publish "$@"
    systemctl start web
    systemctl start follower
}

follow='/story/zkfsctl follow /story/zk/conf --to /story/etc/conf --group /story/zk/group'
unit web "Type=forking
PIDFile=/story/pid
ExecStartPre=$follow --once
ExecStart=/usr/sbin/nginx -c /story/etc/conf"
unit follower "KillMode=mixed
ExecStart=$follow --verify 'curl -fsS 127.0.0.1' -- systemctl restart web"
unit standby "ExecStart=/story/zkfsctl lock /story/zk/job -- touch /story/took-over
ExecReload=kill -HUP \$MAINPID"
systemctl daemon-reload

boot_with 200 one
rollout applied
publish 200 two
rollout applied
serves two
systemctl restart web
publish 500 bad
rollout failed
serves two
systemctl restart web
serves two

boot_with 200 three
rollout applied
boot_with 500 worse
rollout failed
publish 200 four
rollout applied
serves four

mkdir zk/job
exec 9<zk/job/.zk/lock
flock 9
systemctl start standby
until [ "$(getfattr --only-values -n user.zk.numChildren zk/job)" -gt 2 ]; do sleep 0.1; done
systemctl reload standby
exec 9<&-
while systemctl -q is-active standby; do sleep 0.1; done
test -e took-over
systemctl stop follower web
umount zk
echo "the story has ended"
