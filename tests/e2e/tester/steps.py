# SPDX-License-Identifier: Apache-2.0
"""What a seed decides: the setup of a run, and its steps. A step is concrete, so a recorded run replays without its seed.

A seed uses few names and few kinds of steps, and mostly stays with the last file: a uniform choice finds nothing."""
import random
import shlex
from typing import NamedTuple

# The arguments of setpriv. `member` has the group of `staff` as a supplementary group.
USERS = {
    "root": [],
    "member": ["--reuid=1001", "--regid=1001", "--groups=2000"],
    "staff": ["--reuid=1002", "--regid=2000", "--clear-groups"],
}
# After each step these try to read what the oracle denies them.
OUTSIDERS = {"member": USERS["member"], "nobody": ["--reuid=65534", "--regid=65534", "--clear-groups"]}
WAYS = ["read", "preadv", "sendfile", "splice", "aio", "io_uring", "mmap", "mmap-shared"]
FILES = ["a", "b.conf", "d/a", "d/c", "d/e/a", "x y", "é", "a.tmp"]
DIRECTORIES = ["d", "d/e", "k"]
SIZES = [0, 1, 8, 23, 100, 100, 700, 4095, 4096, 4097, 9000, 70000]
OUTAGES = ["reconnect", "expiry", "takeover", "crash", "server-restart"]
STEPS_PER_SEED = 40


class Setup(NamedTuple):
    server: str = "zkserver"
    options: tuple = ()
    released: str = ""  # the host that runs the last release, until a takeover upgrades it

    @property
    def is_posix(self):
        return "posix" in self.options


class Step(NamedTuple):
    kind: str
    host: str = "A"
    user: str = "root"
    f: str = "a"
    g: str = "b.conf"
    size: int = 8  # of $NEW
    mode: str = "644"  # of $NEW, too
    way: str = "read"
    outage: str = ""  # of the other host, during this step


class Kind(NamedTuple):
    """`script` runs in the root of the tree, with the step's fields in $F, $G, $SIZE, $MODE and $WAY, and its number in
    $NUMBER. $NEW is a file with new contents on another file system. A script stores each of FILES at most once, so that a polling
    reader can be checked."""

    script: str
    tags: str = ""

    def has(self, tag):
        """posix: needs that option. directory: $F and $G are directories. exclusive: creates with O_EXCL.
        renames: gives $F its new inode by a rename. copies-acl: from $G to $F. data: reads the bytes of $F."""
        return tag in self.tags.split()


# Replaces `script` and `list`. Versions differ from their first line on. Each line of the script serves one request of a held shell.
PUBLISH = r"""
test -f lock || : >lock
line='read -r line; eval "$line" >"$OUT" 2>"$OUT.error"; echo $?'
{ printf "echo 0 # %${NUMBER}d\n" "$NUMBER"; seq -f "item=$NUMBER.%g; $line # $(printf %400s)" 50; } >script.new &&
    mv -f script.new script && seq -f "$NUMBER.%g" 50 >list.new && mv -f list.new list"""
DATABASE = "file:db?vfs=unix-dotfile"

CHANGES = {
    "redirect": Kind('cat "$NEW" >"$F"'),
    "group": Kind('{ echo begin; cat "$NEW"; echo end; } >"$F"'),
    "empty": Kind(': >"$F"'),
    "tee": Kind('tee "$F" <"$NEW" >/dev/null'),
    "append": Kind('echo "line $SIZE" >>"$F"'),
    "patch": Kind('printf patched | dd of="$F" bs=7 seek=1 iflag=fullblock conv=notrunc,nocreat status=none'),
    "truncate": Kind('truncate -c -s "$SIZE" "$F"'),
    "touch": Kind('touch "$F"'),
    "locked": Kind('test -f "$F" && flock "$F" cp "$NEW" "$F"'),
    "cp": Kind('cp -T "$NEW" "$F"', "exclusive"),
    "cp-within": Kind('cp -T "$G" "$F"', "exclusive"),
    "cp-a": Kind('cp -aT "$G" "$F"', "exclusive copies-acl"),
    "busybox-cp": Kind('! test "$F" -ef "$G" && busybox cp "$G" "$F"'),
    "copy_file_range": Kind('! test "$F" -ef "$G" && fileop copy_file_range "$G" "$F"'),
    "cp-remove": Kind('cp -pT --remove-destination "$NEW" "$F"', "exclusive"),
    "install": Kind('install -T -m "$MODE" "$NEW" "$F"', "exclusive"),
    "mv-in": Kind('mv -fT "$NEW" "$F"', "exclusive"),
    "tar": Kind('tar -C "${NEW%/*}" -c --transform "s|.*|${F##*/}|" "${NEW##*/}" | tar -x -C "$(dirname "$F")"', "exclusive"),
    "rm-cp": Kind('rm -f "$F" && cp -T "$NEW" "$F"', "exclusive"),
    "cp-backup": Kind('! test -d "$F" && cp -bT -S .old "$NEW" "$F"', "exclusive"),
    "sed": Kind('sed -i "1s/^/$SIZE/" "$F"', "renames"),
    "perl": Kind("perl -i -pe 's/^/#/ if $. == 1; END { $? = !-f $ENV{F} }' \"$F\"", "renames"),
    "rsync": Kind('rsync -pI "$NEW" "$F"', "renames"),
    "save": Kind('cat "$NEW" >"$F.new" && mv -fT "$F.new" "$F"', "renames"),
    "save-tmp": Kind('cat "$NEW" >"$F.new.tmp" && { mv -fT "$F.new.tmp" "$F" || ! rm "$F.new.tmp"; }', "renames"),
    "mv": Kind('mv -fT "$G" "$F"', "renames"),
    "exchange": Kind('fileop exchange "$G" "$F"', "renames"),
    "rm": Kind('rm -f "$F"'),
    "mkdir": Kind('mkdir -p "$F"', "directory"),
    "rmdir": Kind('rmdir "$F"', "directory"),
    "rm-r": Kind('rm -rf "$F"', "directory"),
    "mv-directory": Kind('mv -fT "$G" "$F"', "directory renames"),
    "chmod": Kind('chmod "$MODE" "$F"', "posix"),
    "chmod-directory": Kind('chmod "$MODE" "$F" && chmod a+X "$F"', "posix directory"),
    "close-directory": Kind('test -d "$F" && chmod 750 "$F"', "posix directory"),
    "chown": Kind('chown -h 1002:2000 "$F"', "posix"),
    "chgrp": Kind('chgrp -h 2000 "$F"', "posix"),
    "link": Kind('ln -sfn "${G##*/}" "$F"', "posix renames"),
    "deploy": Kind('cp /bin/dash program.new && mv -f program.new program', "posix"),
    "deploy-other": Kind('cp /bin/ls program.new && mv -f program.new program', "posix"),
    "publish": Kind(PUBLISH),
    "commit": Kind(f'sqlite3 "{DATABASE}" "create table if not exists t(a); insert into t values ($NUMBER); pragma user_version=$NUMBER"'),
}

READS = {
    "read": Kind('fileop "$WAY" "$F"', "data"),
    "cat": Kind('cat "$F"', "data"),
    "busybox-cat": Kind('busybox cat "$F"', "data"),
    "stat": Kind('stat -L -c "%F %s" "$F"'),
    "ls": Kind('ls -A "$F"', "directory"),
    "find": Kind(r"find . -type f -printf '%p %s\n' -o -printf '%p %y %l\n' | sort"),
    "modes": Kind(r"find . -printf '%p %m %U %G\n' | sort", "posix"),
    "inodes": Kind(r"find . -printf '%i\n' | sort | uniq -d | wc -l"),
}


class Hold(NamedTuple):
    """`take` runs once, and `look` at each later step `look`, in one shell that stays. A hold with its own `file` needs the
    steps in `changes`, which make that file."""

    take: str
    look: str
    tags: str = ""
    file: str = ""
    changes: tuple = ()
    has = Kind.has


TAKE_LOCK = "{ flock 9; flock -u 9; } 9<lock"
# A connection that stays, with the protocol of a held shell. It reads the table only now and then, so its last read is often page 1.
SQLITE_LOOP = f"""
import os, sqlite3, sys
db = sqlite3.connect("{DATABASE}", uri=True, isolation_level=None)
db.execute("pragma user_version").fetchall()
print(0, flush=True)
for count, line in enumerate(sys.stdin):
    query = "select * from t" if count % 3 == 2 else "pragma user_version"
    with open(os.environ["OUT"], "w") as out, open(os.environ["OUT"] + ".error", "w"):
        print(db.execute(query).fetchall(), file=out)
    print(0, flush=True)
"""

HOLDS = {
    "descriptor": Hold('exec 3<"$F"; cat <&3 >/dev/null', 'fileop "$WAY" - <&3'),
    "bind": Hold('mount --bind "$F" "$INSIDE"', 'fileop "$WAY" "$INSIDE"'),
    "cwd": Hold('cd "$F"', "ls -A", "directory"),
    "program": Hold(
        "test -x program; cmp -s program /bin/dash; SHELL=./program", "echo $((6 * 7)); type cd", "posix", "program", ("deploy", "deploy-other")
    ),
    "poller": Hold("true", ""),
    "script": Hold('test "$SIZE" -lt 200 || SHELL=bash; exec $SHELL script', f"{TAKE_LOCK}; echo $item", "", "script", ("publish",)),
    "list": Hold("exec 3<list; read -r item <&3", f"{TAKE_LOCK}; read -r item <&3; echo $item", "", "list", ("publish",)),
    "sqlite": Hold(f"SHELL='python3 -IS'; LOOP={shlex.quote(SQLITE_LOOP)}", "", "", "db", ("commit",)),
}

# `set` is a setData by another client, `protect` restricts an ACL to the mounts' login. `unprotect` tries to open it
# again, as a user who does not own the file.
OTHERS = {
    "set": Kind('test -f "$F" && ! test -L "$F" && cat "$NEW" >"$F"'),
    "protect": Kind('setfattr -n user.zk.acl -v auth::cdrwa "$F"'),
    "unprotect": Kind('setfattr -n user.zk.acl -v world:anyone:cdrwa "$F"', "posix"),
    "look": Kind(""),
}
KINDS = {**CHANGES, **READS, **HOLDS, **OTHERS}


def draw_setup(seed):
    """A third of the seeds have no options: default_permissions refreshes attributes, which hides faults."""
    rng = random.Random(f"setup {seed}")
    server = rng.choice(["zkserver"] * 4 + ["apache"])
    options = rng.choice([[], [], [], ["default_permissions"], *[["posix", "allow_other"]] * 4])
    if rng.random() < 0.6:
        options = options + rng.choice([[], [], ["page_cache"], ["direct_io"]])
        more = ["tree_watch=1", "child_watches=2", "scratch=off", "replacers=off", "announce=moved_to", "cache_dir"]
        options += rng.sample(more, rng.randrange(3))
    if random.Random(f"quiet {seed}").random() < 0.2:
        options = [*options, "quiet"]  # no mount option: both hosts set user.zk.quiet on each directory
    return Setup(server, tuple(options))


def draw_steps(seed, setup, exists):
    """Yields the steps. exists(name) asks the oracle, which has taken all earlier steps."""
    rng = random.Random(f"steps {seed}")

    def some(kinds, count):
        return rng.sample([name for name, kind in kinds.items() if setup.is_posix or not kind.has("posix")], count)

    changes = some(CHANGES, rng.randint(3, 6)) + rng.sample(["set", "protect", "protect", "redirect"], 1)
    if "protect" in changes and setup.is_posix:
        changes.append("unprotect")
    reads, holds = ["read", "read", *some(READS, 2)], some(HOLDS, rng.randint(0, 2))
    for hold in holds:
        changes += HOLDS[hold].changes
    files, ways = rng.sample(FILES, rng.randint(2, 3)), rng.sample(WAYS, 3)
    users = ["root", *rng.sample(list(USERS), 2)] if setup.is_posix else ["root"]
    modes = rng.sample(["644", "640", "600", "664", "666", "755"], 2)
    outages = rng.sample(OUTAGES, rng.randint(0, 2))
    f, has_held = files[0], False
    for _ in range(STEPS_PER_SEED):
        if rng.random() < 0.25:
            f = rng.choice(files)
        held = ["look"] * 2 * has_held + holds[:1] + holds[-1:]
        kind = rng.choice(rng.choices([changes, reads, held or reads], [9, 8, 3])[0])
        g = rng.choice([name for name in files if name != f])
        step = Step(kind, rng.choice("AB"), rng.choice(users), f, g, rng.choice(SIZES), rng.choice(modes), rng.choice(ways))
        parent = f.rpartition("/")[0]
        if KINDS[kind].has("directory"):
            step = step._replace(f=rng.choice([parent or "d", *DIRECTORIES]), g=rng.choice(DIRECTORIES))
        elif parent and not exists(parent):
            step = step._replace(kind="mkdir", f=parent)
        elif not exists(f) and rng.random() < 0.7:
            step = step._replace(kind="redirect")
        if step.kind in CHANGES and outages and rng.random() < 0.12:
            step = step._replace(outage=rng.choice(outages))
        has_held |= step.kind in HOLDS
        yield step
