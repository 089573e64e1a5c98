# SPDX-License-Identifier: Apache-2.0
"""What calls.py is written with: each check is a function of an empty directory, and says what has to come."""
import argparse
import errno
import os
import subprocess
from collections import namedtuple
from pathlib import Path

Check = namedtuple("Check", "call error text refused run without_posix", defaults=[None])
CHECKS = []


def works(call, text):
    """The call does what its manual page says."""
    return lambda run: CHECKS.append(Check(call, "", text, False, run)) or run


def fails(call, error, text):
    """The call fails with the errno that its manual page gives for this."""
    return lambda run: CHECKS.append(Check(call, error, text, False, run)) or run


def refused(call, error, why):
    """The call is allowed elsewhere, but not here."""
    return lambda run: CHECKS.append(Check(call, error, why, True, run)) or run


def needs_posix(without):
    """The check below holds only with -o posix. Without the option the call fails with this errno, or is "not stored"."""

    def mark(run):
        CHECKS[-1] = CHECKS[-1]._replace(without_posix=without)
        return run

    return mark


def is_expected(check, came, has_posix):
    if has_posix or not check.without_posix:
        return came == check.error
    return came.startswith("wrong") if check.without_posix == "not stored" else came == check.without_posix


def outcome(check, folder):
    """What came: an errno's name, "" for success, or how it was wrong."""
    folder.mkdir()
    try:
        check.run(folder)
    except OSError as problem:
        if problem.errno == errno.EOPNOTSUPP:
            return "EOPNOTSUPP"  # Python knows the number as ENOTSUP
        return errno.errorcode.get(problem.errno, str(problem.errno))
    except AssertionError as problem:
        return f"wrong {problem}".strip()
    except subprocess.CalledProcessError as problem:
        return f"wrong {problem.stderr or problem}"
    return ""


def row(check):
    kind = "refused" if check.refused else "as POSIX"
    return f"| {check.call} | {check.error or '-'} | {check.text} | {check.without_posix or kind} | {kind} |"


def main(description):
    """The exit status."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("dir", nargs="?", type=Path)
    parser.add_argument("--local", action="store_true", help="leave out what is refused")
    parser.add_argument("--posix", action="store_true", help="the mount has -o posix")
    parser.add_argument("--markdown", action="store_true", help="print the table, run nothing")
    options = parser.parse_args()
    checks = [check for check in CHECKS if not (options.local and check.refused)]
    if options.markdown:
        print("\n".join(row(check) for check in checks))
        return 0
    failed = 0
    for number, check in enumerate(checks):
        came = outcome(check, options.dir / f"posix-{os.getpid()}-{number}")
        is_right = is_expected(check, came, options.posix or options.local)
        failed += not is_right
        print(
            "ok  " if is_right else "FAIL", row(check), "" if is_right else f"came: {came or 'ok'}"
        )
    print(f"posix: {len(checks) - failed} passed, {failed} failed")
    return 1 if failed else 0
