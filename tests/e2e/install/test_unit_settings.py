# SPDX-License-Identifier: Apache-2.0
"""zkfs@.service refuses a settings file that has any line but its two settings and comments."""
import re

import pytest

from harness.bench import REPO

GOOD = "ZKFS_OPTIONS=allow_other\nZKFS_HOSTS=zk1"


def check(bench, text):
    if text:
        bench.path("conf").write_text(f"{text}\n")
    return bench.run([REPO / "debian/zkfs-unit", "check", "mnt", "conf"], env={"ZKFS_OPTIONS": "allow_other"}, check=False)


def test_settings_and_comments_are_accepted(bench):
    assert check(bench, None).returncode == 0, "a drop-in has the settings"
    for text in (GOOD, f"# a\n\n ; b\n{GOOD}", f"\n{GOOD}\n".replace("\n", "\r\n"), " ZKFS_OPTIONS = ro,\\\n  tls"):
        done = check(bench, text)
        assert (done.returncode, done.stderr) == (0, ""), text


def test_any_other_line_is_refused(bench):
    for line in (
        "ZKFS_OPTS=ro", "ZKFS_OTPIONS='allow_other,tls'", "ZKFS_MOUNT_OPTIONS=umask=077", "ZKFS_OPTIONS+=,ro", "ZKFS_OPTIONS ro",
        "export ZKFS_OPTIONS=ro", "  umask=077", ",ro", "MORE=acl=auth::r", "ZKFS_ACL=auth::r", ",zk2/app",
        "ZKFS_MOUNTOPTIONS=ro,tls", "ZKFS-OPTIONS=ro", "ZKFS_POTIONS=tls", "ZKFS_OPTIONS_OLD=ro", "KRB5_CONFIG=/x", "[Service]",
    ):
        done = check(bench, f"{GOOD}\n{line}")
        assert done.returncode == 1 and done.stderr.startswith("conf:3: expected"), line
    assert check(bench, f"ZKFS_OPTIONS=ro,\\\n  acl=auth::r\n{GOOD}").returncode == 1


def test_byte_order_mark_is_named(bench):
    """systemd ignores the line that begins with the mark, which does no harm to a comment."""
    for line, status in ("ZKFS_OPTIONS=ro", 1), ("ZKFS_HOSTS=zk1", 1), ("# settings", 0), ("", 0):
        done = check(bench, f"\ufeff{line}\n{GOOD}")
        assert (done.returncode, done.stderr.count("byte order mark")) == (status, status), line


def test_comment_at_the_end_of_a_line_is_refused(bench):
    for line in ("OPTIONS=lock_dir=/locks # everywhere", "OPTIONS='ro' # why", 'OPTIONS="ro"\t#why', "HOSTS=zk1/app ; test", "OPTIONS=a,\\\n b # c"):
        done = check(bench, f"ZKFS_{line}")
        assert done.returncode == 1 and re.fullmatch(r"conf:1: .* comment .*\n", done.stderr), line
    for line in ("OPTIONS=scratch=#*#:.#*", 'OPTIONS="log_file=/a #1"', "OPTIONS='log_file=/a #1'", "OPTIONS=log_file=/a\\ #1", "HOSTS=zk1/a#b"):
        done = check(bench, f"# a comment\nZKFS_{line}")
        assert (done.returncode, done.stderr) == (0, ""), line


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le"])
def test_utf16_is_refused_with_its_cause(bench, encoding):
    bench.path("conf").write_text(f"{GOOD}\n", encoding=encoding)
    done = check(bench, None)
    assert done.returncode == 1 and "save it as UTF-8" in done.stderr
