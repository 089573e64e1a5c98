# SPDX-License-Identifier: Apache-2.0
"""The pytest plugin for --suite. It refuses tests that no suite would run."""
import functools
import inspect
import re
import subprocess

import pytest

from .bench import REPO
from .draw import draw
from .suites import MARKED_DIRECTORIES, NEED_A_REASON, SUITES, suites_of

# The names by which tests reach Java and the KDC, which make test does not install.
NEED_SERVERS = {"APACHE_CLASSPATH", "apaches_shell", "Realm"}


def pytest_addoption(parser):
    parser.addoption("--suite", choices=SUITES, help="run only this suite (harness/suites.py)")


def pytest_ignore_collect(collection_path, config):
    """interop/ imports modules that only its own suite installs, and applications/ downloads jars."""
    step = (config.getoption("--suite") or "").partition(":")[0]
    if collection_path.name in ("interop", "applications") and collection_path.name != step:
        return True
    return None


def has_apache(value):
    """Whether a test parameter is the server kind "apache", or a sequence that contains it."""
    if isinstance(value, (list, tuple)):
        return any(map(has_apache, value))
    return isinstance(value, str) and value == "apache"


def names_in(code):
    return set(code.co_names).union(*(names_in(inner) for inner in code.co_consts if inspect.iscode(inner)))


@functools.cache
def needs_servers(function):
    """Whether it, or a function that it calls by name, uses one of NEED_SERVERS. Methods are not followed."""
    reached = [function]
    for caller in filter(inspect.isfunction, reached):
        names = names_in(caller.__code__)
        if NEED_SERVERS & {*names, str(caller.__module__).rpartition(".")[2]}:
            return True
        reached += [f for f in map(caller.__globals__.get, names) if inspect.isfunction(f) and f not in reached]
    return False


def pytest_itemcollected(item):
    if item.path.parent.name in MARKED_DIRECTORIES:
        item.add_marker(item.path.parent.name)
    if hasattr(item, "callspec") and has_apache(list(item.callspec.params.values())):
        item.add_marker("apache")
    fixtures = [definitions[-1].func for definitions in item._fixtureinfo.name2fixturedefs.values()]
    if any(map(needs_servers, [item.function, *fixtures])):
        item.add_marker("programs")


def markers_of(item):
    return {mark.name for mark in item.iter_markers()}


def suites_with(item):
    return suites_of(markers_of(item))


def mark_drawn_cases(items):
    """A tree without git, such as an unpacked tarball, always has the same draw."""
    commit = subprocess.run(["git", "-c", "safe.directory=*", "rev-parse", "HEAD"], cwd=REPO, capture_output=True, text=True).stdout
    drawn = draw({item.nodeid: markers_of(item) for item in items}, commit)
    for item in items:
        if item.nodeid in drawn:
            item.add_marker(drawn[item.nodeid])


def marker_errors(item):
    for mark in item.iter_markers():
        if mark.name in NEED_A_REASON and not any(mark.args):
            yield f"the marker {mark.name} needs a reason"
        if mark.name in ("skip", "skipif", "xfail"):
            yield f"the marker {mark.name} is not allowed"
    if not suites_with(item):
        yield "no suite runs a test with these markers"


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """The draw comes before -k and -m select. A test with marker errors stays in every suite, and fails there."""
    mark_drawn_cases(items)
    if suite := config.getoption("--suite"):
        others = {i for i in items if suite not in suites_with(i) and not any(marker_errors(i))}
        config.hook.pytest_deselected(items=list(others))
        items[:] = [item for item in items if item not in others]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    for error in marker_errors(item):
        pytest.fail(error, pytrace=False)


def pytest_sessionstart(session):
    for file in session.config.rootpath.rglob("*.py"):
        if not file.name.startswith("test_") and re.search(r"^def test_", file.read_text(), re.M):
            raise pytest.UsageError(f"{file} has tests that never run: name it test_*.py")
