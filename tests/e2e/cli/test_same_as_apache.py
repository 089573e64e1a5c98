# SPDX-License-Identifier: Apache-2.0
"""zkcli and Apache's zkCli.sh go through one long script, each with a new server of ours, and must
print the same, line by line, on standard output and standard error together. What docs/server/from-apache.md
lists is not in the script, or is taken out below."""
import re
import shlex

import pytest
from harness import apaches_shell
from harness.bench import ZKCLI
from harness.servers import APACHE_IS_39

SCRIPT = r"""
ls /
create /zk_test my_data
ls /
get /zk_test
set /zk_test junk
get -s /zk_test
set -s -v 1 /zk_test "more junk"
set -v 99 /zk_test x
delete -v 7 /zk_test
create /zk_test x
create /no/such/parent x
get /nope
ls /nope
stat /nope
delete /nope
deleteall /nope
create /null
get /null
create /empty ""
get -s /empty
create /it's 'say "hi"'
get /it's
create "/two words" "and more"
get "/two words"
ls "/two words"
create -- /minus -5
get /minus
create -s /zk_test/seq- a
create -s /zk_test/ b
create -e /zk_test/eph c
create -e -s /zk_test/eph- d
create -es /zk_test/eph- d
create -c /zk_test/container e
create -t 100000 /zk_test/ttl f
create -s -t 100000 /zk_test/ttl- f
create -c -s /x y
create -t 5 -e /x y
create -t 5 -c /x y
create /zk_test/eph/child x
ls /zk_test
ls -s /zk_test
stat /zk_test
ls -R /
ls -R /zk_test/ttl
getEphemerals /zk_test/eph-
getEphemerals /nope
get -z /zk_test
get -v 5 /zk_test
set /zk_test -7
delete -v
ls -
get x
get /x/
get /x//y
create /a/../b
create /a/./b
create /a/.. b
get ""
get /zk_test true
ls /null true
stat /null true
removewatches /null -c
removewatches /null -a
delete
deleteall
getAcl
getAllChildrenNumber
listquota
setAcl /zk_test
sync
stat
ls
addWatch -m SOMETIMES /zk_test
reconfig
reconfig -add server.9=x -members server.9=y
reconfig -file x -members server.9=y
reconfig -v xyz -add server.9=y
create /watched 1
get -w /watched
set /watched 2
set /watched 3
stat -w /watched
ls -w /watched
create /watched/child x
delete /watched/child
delete /watched
stat -w /later
create /later x
get -w /later
ls -w /later
removewatches /later -c
removewatches /later -c
removewatches /later -d
removewatches /later
removewatches /never
printwatches
printwatches off
printwatches
printwatches on
getAcl /zk_test
getAcl -s /zk_test
addauth digest user:secret
create /mine x auth::cdrwa
getAcl /mine
create /digest x digest:user:Fv0xbsVCaYqUPhr1rqlPT5MFCVk=:cr,world:anyone:rw
getAcl /digest
setAcl -s /later world:anyone:cdrwa
setAcl -v 9 /later world:anyone:r
setAcl /nope world:anyone:r
setAcl /empty nosuch:user:r
setAcl /later ip:10.0.0.1:r
getAcl /later
get /later
set /later x
delete /later
setAcl -R /watchless world:anyone:r
setquota -n 3 /zk_test
listquota /zk_test
setquota -b 1000 /zk_test
setquota -N 100 /zk_test
setquota -B 100000 /zk_test
listquota /zk_test
setquota -n 5 /zk_test/eph
create /q x
create /q/r x
create /q/r/s x
setquota -n 5 /q/r/s
setquota -n 5 /q
setquota -n 5 /nope
setquota -n 5 /zookeeper/quota/x
ls -R /zookeeper/quota
delquota -n /zk_test
listquota /zk_test
delquota /zk_test
delquota /zk_test
delquota /q/r/s
ls -R /zookeeper/quota
listquota /zk_test
listquota /nope
config
config -c
config -s
sync /
sync /zk_test
delete /zk_test
delete /
deleteall /zk_test/container
deleteall /zk_test -b 2
ls /
history
redo 1
redo 5000
create /tree x
create /tree/a x
create /tree/b x
create /tree/a/c x
getAllChildrenNumber /tree
getAllChildrenNumber /nope
whoami
addWatch /tree
set /tree/a/c y
create /tree/b/d y
delete /tree/b/d
addWatch -m persistent /empty
set /empty 1
set /empty 2
removewatches /tree
removewatches /empty -a
set /empty 3
set /tree/a y
get /empty
close
""".strip()

# Two pieces in Java, between which other lines may come: it prints events from a thread of its own. Since 3.9 with the
# zxid.
ZXID = r" zxid: -?\d+"
EVENT = rf"^\nWatchedEvent (state:\w+ type:\w+ path:.*{ZXID})\n" if APACHE_IS_39 else (
    rf"^\nWatchedEvent (state:\w+ type:\w+ path:.*?)(?:{ZXID})?\n"
)
BLANKED = [
    # Events are compared by themselves. Java's classes, and what its logger complains of.
    (r"^\nWATCHER::\n", ""),
    (EVENT, ""),
    (r"^SLF4J: .*\n", ""),
    (r"org\.apache\.commons\.cli\.\w+: ", ""),
    # zkCli.sh introduces itself to a pipe, too.
    (r"^(Connecting to .*|Welcome to ZooKeeper!|JLine support is disabled)\n", ""),
    (r"\w{3} \w{3} \d\d \d\d:\d\d:\d\d UTC 20\d\d", "DATE"),
    (r"ephemeralOwner = 0x\w{5,}", "ephemeralOwner = SESSION"),
]


def said(bench, server, program):
    """(lines, events of znodes)"""
    command = f"{shlex.join(map(str, program))} -server {server.hosts} 2>&1"
    text = bench.run(command, stdin=SCRIPT + "\n", shell=True).stdout
    events = [e for e in re.findall(EVENT, text, re.M) if "path:null" not in e]
    events = [re.sub(r"zxid: \d+", "zxid: N", e) for e in events]  # zkcli may have a second session, with txns of its own
    for pattern, replacement in BLANKED:
        text = re.sub(pattern, replacement, text, flags=re.M)
    return text.splitlines(), events


@pytest.mark.apache_versions
def test_one_script_two_shells(bench, new_server):
    apache, ours = (
        said(bench, new_server("zkserver").start(), program) for program in (apaches_shell.ZKCLI, [ZKCLI])
    )
    assert len(apache[0]) > 250
    assert ours[0] == apache[0]
    assert ours[1] == apache[1]
