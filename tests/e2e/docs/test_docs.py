# SPDX-License-Identifier: Apache-2.0
"""What README and docs show of a terminal is what one sees."""
import re

import pytest

from harness import privileges
from harness.bench import REPO, ZKCLI, ZKFS, ZKSERVER
from harness.machines import Machines
from harness.pages import ELSEWHERE, LEAST_PRIVILEGE, PAGES, Step, is_played, read_blocks, set_up_ensemble
from harness.terminal import CTRL_D, Terminal
from harness.transcript import play_on

TUTORIAL = "docs/tutorial.md"
SHELL = "docs/server/from-apache.md"
# Each with the host where `$ ` is typed.
ENSEMBLE = {
    "docs/server/setup.md": "admin",
    "docs/reference/members.md": "admin",
    "docs/mount/deploy.md": "web1",
    "docs/mount/semantics.md": "web1",
    "docs/mount/recipes.md": "web1",
    "docs/mount/publish.md": "web1",
    "docs/reference/rollouts.md": "web1",
    "docs/server/undo.md": "zk1",
    "docs/server/security.md": "admin",
    "docs/mount/security.md": "admin",
    "docs/upgrading.md": "web1",
    "docs/man/zkfs.8": "app",
    "docs/man/zkserver.8": "app",
    "docs/man/zkcli.1": "app",
}
# install.md mounts an ensemble that already has data, and the runbook backs up a server that has data.
EXISTING_DATA = [
    Step("zkcli create /app; zkcli create /app/port 8081", host, ["Created /app", "Created /app/port"]) for host in ("zk", "zk1")
]
ALONE = {
    "docs/install.md": "zk",
    "docs/monitoring.md": "zk",
    "docs/server/runbook.md": "zk",
    "docs/reference/recovery.md": "zk",
    "docs/man/zkserver-tools.8": "zk",
}


@pytest.mark.parametrize("mask", ["022", pytest.param("077", marks=pytest.mark.slow)])
def test_the_tutorial(bench, new_network, mask):
    names = ["web1", "web2"]
    before = [Step(f"umask {mask}", name, []) for name in names]
    play_on(bench, Machines(bench, new_network(names), names, []), {TUTORIAL: "web1"}, before=before)


def test_the_shell(bench, new_server):
    """Typed at a terminal."""
    server = new_server("zkserver").start()
    (shown,) = [text for _, text in read_blocks(SHELL) if text.startswith("$ zkcli\n")]
    terminal = Terminal(bench, [ZKCLI, "-server", server.hosts])
    for line in shown.replace("localhost:2181", server.hosts).splitlines()[1:]:
        prompt, typed = re.match(r"(\[zk: .*\] )?(.*)", line).groups()
        terminal.wait_to_see(prompt or typed)
        if prompt:
            terminal.press(f"{typed}\n")
    terminal.press(CTRL_D)
    assert terminal.end() == 0


@pytest.mark.slow
def test_from_nothing_to_an_ensemble_with_mounts(bench, new_network):
    """By the pages that a new operator reads. From deploy.md on, web1 and web2 have the recommended set-up."""
    servers = ["zk1", "zk2", "zk3", "edge1"]
    names = [*servers, "web1", "web2", "admin", "app"]
    play_on(bench, Machines(bench, new_network(names), names, servers), ENSEMBLE)


@pytest.mark.slow
def test_operating_servers(bench, new_network):
    """One that is alone, and an ensemble through all that may happen to it."""
    members = ["zk1", "zk2", "zk3"]
    names = ["zk", *members]
    machines = Machines(bench, new_network(names), names, names)
    play_on(bench, machines, ALONE, before=[*set_up_ensemble(members), *EXISTING_DATA])


def test_configurations_to_begin_with(bench):
    """Those of zoo.cfg(5)."""
    privileges.require(privileges.NAMESPACES)  # `zkserver initialize` probes their port, 2181
    data, file = bench.path("data"), bench.path("zoo.cfg")
    blocks = [text for _, text in read_blocks("docs/man/zoo.cfg.5")]
    assert len(blocks) == 2
    for text in blocks:
        file.write_text(text.replace("/var/lib/zkserver", str(data)))
        bench.run([ZKSERVER, "initialize", "--force", "--myid=1", file])
        assert bench.run([ZKSERVER, "check-config", file]).stdout == f"{file}: can be used\n"


def test_pages_name_this_release():
    """In the names of tarballs and images."""
    release = re.search(r"^release=(\S+)", (REPO / "scripts/version").read_text(), re.M)[1]
    files = [*(REPO / page for page in PAGES), *REPO.glob("examples/**/*.yaml")]
    named = {found for file in files for found in re.findall(r"\bzk(?:fs|server)[-:](\d+\.\d+\.\d+)", file.read_text())}
    assert named == {release}
    assert f"This is version {release}," in (REPO / "README.md").read_text()
    assert f"\n## {release}\n" in (REPO / "CHANGELOG.md").read_text()


def test_there_is_one_fstab_line():
    lines = [line for page in PAGES for _, text in read_blocks(page) for line in re.findall(r"^\S+\s+/\S+\s+(?:fuse\.)?zkfs\s.*", text, re.M)]
    assert len({tuple(line.split()) for line in lines}) == 1, lines
    assert ",acl=" in lines[0]


def test_help_names_the_page_to_read_next(bench):
    for program in (ZKFS, ZKSERVER, ZKCLI):
        page = next(REPO.glob(f"docs/man/{program.name}.[18]"))
        assert f"`man {page.stem}` has examples" in bench.run([program, "--help"]).stdout


def test_every_command_is_run():
    """By the transcripts above, or by another test."""
    for page in PAGES:
        indented = re.search(r"^\n    \S.*", (REPO / page).read_text(), re.M)
        assert not indented, f"{page}: what is this?{indented[0]}"
        for kind, text in read_blocks(page):
            assert kind, f"{page}: what is this?\n{text}"
            if is_played(page, kind, text):
                assert page in {TUTORIAL, LEAST_PRIVILEGE, *ENSEMBLE, *ALONE}, f"{page}: nobody runs\n{text}"


def test_functions_are_where_the_architecture_says():
    named = re.findall(r"`(\w+)`\s\(`([\w/]+\.c)`\)", (REPO / "docs/dev/architecture.md").read_text())
    assert len(named) > 10
    for name, path in named:
        sources = [f for top in ("common", "client", "cli", "server", "fusefs", "mountd") for f in (REPO / top).rglob("*.c")]
        (file,) = [file for file in sources if str(file).endswith(f"/{path}")]
        assert re.search(rf"^\w.*\b{name}\(", file.read_text(), re.M), f"{name} is not in {path}"


def words_of(page):
    """What stands in code form between the blocks."""
    return re.findall(r"`([^`\n]+)`", re.sub(r"^```.*?^```", "", (REPO / page).read_text(), flags=re.M | re.S))


def list_items(text):
    """Returns the items of all levels, each on one line and without its links."""
    items = re.findall(r"^ *- (.*(?:\n +(?![ -]).*)*)", text, re.M)
    return [re.sub(r"\[(.*?)\]\(.*?\)", r"\1", " ".join(item.split())) for item in items]


def is_a_test(name, sources):
    kind, _, word = name.rpartition(":")
    if kind:
        return f'"{word}"' in (REPO / {"simfs": "tests/simfs/exemptions.c", "tester": "tests/e2e/tester/verdicts.py"}[kind]).read_text()
    return f"def {name}(" in sources or f"void {name}(" in sources


def test_each_guarantee_and_exception_has_a_test():
    """If this fails after an edit of a page, add or adapt the entry in tests/e2e/mount/guarantees.txt."""
    pages = {page.name: page.read_text() for page in REPO.glob("docs/mount/*.md")}
    reference = [page.read_text() for page in REPO.glob("docs/reference/*.md")]
    items = list_items("\n".join([*pages.values(), *reference]))
    exceptions = pages["corner-cases.md"].split("\n## Unknown callers\n")[0]
    rules = list_items("\n".join([pages["semantics.md"], exceptions]))
    listed = (REPO / "tests/e2e/mount/guarantees.txt").read_text()
    entries = re.findall(r"^(?:  - )?([^#\s].*)\n    ", listed, re.M)
    assert rules
    assert [rule for rule in rules if sum(rule.startswith(words) for words in entries) != 1] == []
    assert [words for words in entries if sum(item.startswith(words) for item in items) != 1] == []
    files = [*REPO.glob("tests/e2e/mount/test_*.py"), *REPO.glob("tests/unit/mount_core/*.c")]
    sources = "".join(file.read_text() for file in files)
    assert [name for name in re.findall(r"^    (.*)", listed, re.M) if not is_a_test(name, sources)] == []


def test_files_of_this_project_are_there():
    folder = re.compile(r"(bench|cli|client|common|debian|docs|examples|fusefs|mk|mountd|scripts|server|tests)/[\w./*-]+")
    for page in (page for page in PAGES if page.endswith(".md")):
        for word in filter(folder.fullmatch, words_of(page)):
            assert any(REPO.glob(word)) or any(REPO.glob(f"{word}.[ch]")), f"{page}: {word}"


def test_options_are_those_of_the_manual_pages():
    """Of those that the text names as `option=`."""
    manual = "\n".join((REPO / page).read_text() for page in PAGES if "/man/" in page)
    for page in (page for page in PAGES if page.endswith(".md")):
        for word in (word for word in words_of(page) if re.fullmatch(r"[\w.]+=", word)):
            assert word.rstrip("=") in manual, f"{page}: {word}"


def name_of_heading(line):
    """As a link names it."""
    return re.sub(r"[^\w -]", "", line.lstrip("# ").lower()).replace(" ", "-")


def test_links_lead_somewhere():
    for page in (page for page in PAGES if page.endswith(".md")):
        for link in re.findall(r"\]\((?!http)([^)\s]+)\)", (REPO / page).read_text()):
            path, _, heading = link.partition("#")
            assert "man/" not in path, f"{page}: {link}: packages have manual pages elsewhere"
            target = (REPO / page).parent / path if path else REPO / page
            assert target.exists(), f"{page}: {link}"
            if heading:
                names = map(name_of_heading, re.findall(r"^#+ .*", target.read_text(), re.M))
                assert heading in names, f"{page}: {link}"


def test_the_readme_leads_to_the_short_manual_and_the_index():
    linked = re.findall(r"\]\(docs/([^)#]+)\)", (REPO / "README.md").read_text().split("\n## The manual\n")[1])
    short_manual = (REPO / "docs/README.md").read_text().split("\n## The reference\n")[0]
    pages = re.findall(r"^\d+\. \[.*?\]\((.*?)\)", short_manual, re.M)
    assert len(pages) == 9 and "(known-faults.md)" in short_manual
    assert {*pages, "README.md", "known-faults.md", "troubleshooting.md"} - set(linked) == set()


def test_the_index_leads_to_every_page():
    """docs/README.md lists the short manual and the reference."""
    linked = {f"docs/{path}" for path in re.findall(r"\]\(([^)#]+)\)", (REPO / "docs/README.md").read_text())}
    pages = {page for page in PAGES if re.fullmatch(r"docs/(mount/|server/|reference/)?[^/]+", page)}
    assert "docs/reference/compatibility.md" in pages
    assert pages - linked == {"docs/README.md"}


def test_pages_that_installed_files_name_are_there():
    patterns = ["docs/man/*", "debian/*.service", "debian/examples/*", "containers/*", "examples/**/*.y*ml"]
    text = "".join(file.read_text() for pattern in patterns for file in REPO.glob(pattern) if file.is_file())
    named = set(re.findall(r"docs/[\w/-]+\.md", text))
    assert "docs/troubleshooting.md" in named
    assert named - set(PAGES) == set()


def test_what_runs_elsewhere():
    """It is still shown, and still run."""
    shown = "\n".join(text for page in PAGES for _, text in read_blocks(page))
    for command, (file, text) in ELSEWHERE.items():
        assert re.search(f"^{re.escape(command)}", shown, re.M), f"{command} is not shown any more"
        assert text in (REPO / file).read_text(), f"{file} does not run {command} any more"


def test_the_text_calls_only_what_there_is(bench):
    """Between the blocks: `make TARGET` and `zkserver COMMAND`."""
    text = "\n".join((REPO / page).read_text() for page in PAGES)
    targets, commands = "".join(f.read_text() for f in [REPO / "Makefile", *REPO.glob("mk/*.mk")]), bench.run([ZKSERVER, "--help"]).stdout
    for target in set(re.findall(r"`make ([a-z][\w-]*)(?![\w/-])", text)):
        assert re.search(f"^{target}:", targets, re.M), target
    for command in set(re.findall(r"`zkserver ([a-z][\w-]*)", text)):
        assert re.search(f"^  {command} ", commands, re.M), command
