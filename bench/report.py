# SPDX-License-Identifier: Apache-2.0
"""What `make bench` has measured, as tables of Markdown and plots."""
import statistics

import matplotlib

import apache
from directories import describe_directories
from follow import describe_follow
from large_value import describe_large_value
from large_writes import describe_large_writes
from locks import describe_locks
from markdown_table import table
from outages import describe_outages
from publish import describe_publish
from rollout import describe_parallel, describe_rollout
from rounds import paired_ratio, spread
from secured import describe_secured
from shells import describe_shells
from whole_tree import describe_whole_tree

matplotlib.use("svg")
import matplotlib.pyplot as plt

# Text stays text, and equal results give equal files.
plt.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "zkfs", "font.size": 9})

COLOURS = {"zkserver": "#1b6ca8", "apache": "#d9822b", "tuned": "#8a4a0f", "redis": "#9a9a9a"}
NAMES = {"zkserver": "zkserver", "apache": "Apache", "tuned": "Apache, tuned", "redis": "Redis"}
MOUNT_COLUMNS = {
    "tmpfs": "tmpfs",
    "passthrough": "pass-through",
    "socket zkserver": "socket, zkserver",
    "library zkserver": "libzookeeper, zkserver",
    "zkserver": "mount, zkserver",
    "socket apache": "socket, Apache",
    "library apache": "libzookeeper, Apache",
    "apache": "mount, Apache",
}


def ratio(ours, theirs):
    return f"{ours / theirs:.2f}"


# ---- plots ---------------------------------------------------------------------------------------------


def plot_rates(rows, path):
    """A group of bars for each operation and shape. Logarithmic: one connection and a thousand are a factor
    of hundreds apart."""
    figure, axes = plt.subplots(figsize=(8, 0.42 * len(rows) + 0.9))
    height = 0.21
    for place, kind in enumerate(COLOURS):
        at = [number + (place - 1.5) * height for number, row in enumerate(rows) if kind in row]
        rates = [row[kind]["per_second"] for row in rows if kind in row]
        if rates:
            axes.barh(at, rates, height, color=COLOURS[kind], label=NAMES[kind])
    axes.set_yticks(range(len(rows)), [f"{row['what']}, {row['shape']}" for row in rows])
    axes.invert_yaxis()
    axes.set_xscale("log")
    axes.set_xlabel("requests a second")
    axes.spines[["top", "right"]].set_visible(False)
    axes.legend(frameon=False, ncols=len(COLOURS), loc="lower left", bbox_to_anchor=(0, 1))
    figure.tight_layout()
    figure.savefig(path, metadata={"Date": None})
    plt.close(figure)


# ---- tables --------------------------------------------------------------------------------------------


def rates_table(rows):
    kinds = [kind for kind in COLOURS if any(kind in row for row in rows)]

    def rates(figures):
        return figures.get("rates", figures["per_second"])

    def line(row):
        figures = [row.get(kind) for kind in kinds]
        return [
            f"{row['what']}, {row['shape']}",
            *(spread(rates(f)) if f else "" for f in figures),
            paired_ratio(rates(row["zkserver"]), rates(max(apache.sides_in(row), key=lambda f: f["per_second"]))),
            *(f"{f['p50_us']:.0f} / {f['p99_us']:.0f}" if f else "" for f in figures),
        ]

    names = [NAMES[kind] for kind in kinds]
    head = ["requests a second", *names, "zkserver : better Apache", *(f"{n}, p50 / p99 us" for n in names)]
    return table(head, map(line, rows))


def two_servers_table(title, rows):
    """rows: (what, ours, theirs, format)"""
    return table(
        [title, "zkserver", "Apache", "ratio"],
        [
            [what, form.format(ours), form.format(theirs), ratio(ours, theirs) if theirs else ""]
            for what, ours, theirs, form in rows
        ],
    )


def crowds_text(crowds):
    rows = [(f"{count} watchers notified, us", us, min) for count, us in crowds["fanout_us"].items()]
    rows.append(("sessions a second", crowds["sessions_per_second"], max))
    lines = [
        [title, *(spread(row[side]) if side in row else "" for side in (*apache.SIDES, "bare"))]
        + [paired_ratio(row["zkserver"], better(apache.sides_in(row), key=statistics.median))]
        for title, row, better in rows
    ]
    return table(["many clients", *(NAMES[side] for side in apache.SIDES), "a server that only sends", "zkserver : better Apache"], lines)


def capacity_text(capacity):
    figures = [
        ("resident bytes a znode, after creating them", "bytes_per_znode", "{:.0f}"),
        ("resident bytes a znode, after a start", "started_bytes_per_znode", "{:.0f}"),
        ("start after kill -9, ms", "start_ms", "{:.0f}"),
        ("sets a second during continuous snapshots", "sets_per_second", "{:,.0f}"),
        ("the same, p50 us", "set_p50_us", "{:.0f}"),
        ("the same, p99 us", "set_p99_us", "{:.0f}"),
        ("snapshots written meanwhile", "snapshots", "{:d}"),
        ("CPU time while idle, %", "idle_cpu_percent", "{:.2f}"),
    ]
    ours, theirs = capacity["zkserver"], capacity["apache"]
    title = f"{ours['znodes']:,} and {theirs['znodes']:,} znodes of 100 bytes"
    return two_servers_table(title, [(t, ours[k], theirs[k], form) for t, k, form in figures])


def metrics_text(metrics):
    """The last column is what they take of the throughput: of a request, or of a second."""

    def line(what, figures, whole):
        without, more = figures["without"], figures["with"] - figures["without"]
        return [what, f"{without:,.0f}", f"{without + more:,.0f}", f"{more / whole * 100:+.2f} %"]

    rows = [
        line(f"a {op}, instructions", figures, figures["without"])
        for op, figures in metrics["instructions"].items()
    ]
    rows.append(line("a second without requests, us of CPU time", metrics["idle_us"], 1e6))
    return table(["cost of", "without metrics", "asked once a second", "cost"], rows)


def mounts_text(mounts):
    def cells(row, form):
        return [form(row[column]) if column in row else "" for column in MOUNT_COLUMNS]

    calls = [
        [title, *cells(row, lambda c: f"{c[0]:.1f} / {c[1]:.0f}")]
        for title, row in mounts["calls_us"].items()
    ]
    lists = [
        [title, *cells(row, lambda c: f"{c[0] / 1000:.1f} / {c[1] / 1000:.1f}")]
        for title, row in mounts["lists_us"].items()
    ]
    events = [
        [f"{title} on {NAMES[kind]}"]
        + [f"{f[way]['p50_us']:.0f} / {f[way]['p99_us']:.0f}" for way in ("watch", "inotify")]
        + [f"{f['watch_lost']} / {f['inotify_lost']}"]
        for title, row in mounts["events_us"].items()
        for kind, f in row.items()
    ]
    return "\n".join(
        [
            table(["p50 / p99, us", *MOUNT_COLUMNS.values()], calls),
            table(["first / again, ms", *MOUNT_COLUMNS.values()], lists),
            "For a listing, the libzookeeper column is no lower bound: the stock library makes several system calls"
            " for each request, and the mount sends its requests in batches.\n",
            table(["p50 / p99, us", "data watch", "inotify", "lost"], events),
        ]
    )


def walks_text(walks):
    rows = [
        [f"{command}, {tree}, {turn}"]
        + [f"{figures['requests'] / commands['znodes']:.2f}", f"{figures['kilobytes']:,}"]
        + [f"{figures['watches']:,}", f"{figures['ms']:,}"]
        for tree, commands in walks.items()
        for command in commands
        if command != "znodes"
        for turn, figures in zip(("first", "again"), commands[command])
    ]
    return table(["20,000 znodes", "requests a znode", "kB", "watches left", "ms"], rows)


def saves_text(saves):
    rows = [[title, row["round_trips"], f"{row['requests']:.1f}"] for title, row in saves.items()]
    return table(["command", "sequential round trips of one", "requests of each in a loop"], rows)


def trips_text(trips):
    def cell(figures):
        return f"{figures['round_trips']:,} / {figures['ms']:,}" if figures else ""

    rows = [
        [f"{title}, {rtt} ms", *(cell(row.get(who)) for who in ("mount", "client", "sshfs"))]
        for rtt, jobs in trips.items()
        for title, row in jobs.items()
    ]
    return table(["sequential round trips / ms", "mount", "pipelining client", "sshfs"], rows)


def fleet_text(fleet):
    figures = [
        ("memory of the server, kB", "server_kb", None, "{:.1f}"),
        ("a file is changed: bytes", "set", "bytes", "{:,.0f}"),
        ("... the server's CPU time, us", "set", "server_us", "{:,.0f}"),
        ("... the daemon's CPU time, us", "set", "mount_us", "{:,.0f}"),
        ("... its event helper's, us", "set", "helper_us", "{:,.0f}"),
        ("... until the last watcher is notified, ms", "set", "all_told_ms", "{:,.1f}"),
        ("a file is created: bytes", "create", "bytes", "{:,.0f}"),
        ("... the server's CPU time, us", "create", "server_us", "{:,.0f}"),
        ("... the daemon's CPU time, us", "create", "mount_us", "{:,.0f}"),
        ("... its event helper's, us", "create", "helper_us", "{:,.0f}"),
        ("... until the last watcher is notified, ms", "create", "all_told_ms", "{:,.1f}"),
        ("the server is killed: from its start until every mount shows a new write, ms", "return", "ms", "{:,.0f}"),
        ("... bytes", "return", "bytes", "{:,.0f}"),
        ("... the server's CPU time, us", "return", "server_us", "{:,.0f}"),
    ]
    ours, theirs = fleet["zkserver"], fleet["apache"]

    def cell(side, key, at, form):
        figure = side[key].get(at) if at else side[key]
        return "" if figure is None else form.format(figure)

    rows = [
        [title, *(cell(side, key, at, form) for side in (ours, theirs))]
        for title, key, at, form in figures
    ]
    title = f"for each of {ours['mounts']} mounts of {ours['files']:,} files"
    return table([title, "zkserver", "Apache"], rows)


def sizing_text(sizes):
    rows = [
        [f"{step}, {int(znodes):,} znodes", f"{figures['requests']:,}"]
        + [f"{figures['cpu_seconds']:.2f}", f"{figures['seconds']:.2f}"]
        + [f"{figures['peak_mb']:,}", f"{figures['after_mb']:,}"]
        for step in next(iter(sizes.values()))
        for znodes, steps in sizes.items()
        for figures in [steps[step]]
    ]
    head = ["daemon and helper", "requests", "CPU time, s", "elapsed, s", "peak memory, MB", "memory afterwards, MB"]
    return table(head, rows) + "\nA burst creates a tenth as many znodes as the tree has. Memory is the daemon's.\n"


def eviction_text(sizes):
    def row(znodes, before_mb, walked_mb, evicted_mb, longest_read_ms):
        kept = (evicted_mb - before_mb) / (walked_mb - before_mb)
        memory = [f"{mb:,.0f}" for mb in (before_mb, walked_mb, evicted_mb)]
        return [f"{int(znodes):,} znodes", *memory, f"{kept * 100:.0f}", f"{longest_read_ms:,.0f}"]

    head = ["the daemon's memory", "before `find`, MB", "after `find`, MB", "after the eviction, MB"]
    head += ["share of the growth that is kept, %", "longest read meanwhile, ms"]
    rows = [row(znodes, **figures) for znodes, figures in sizes.items()]
    return table(head, rows) + "\nA job under `zkfsctl lock` kept running through each walk and eviction.\n"


def ensembles_text(result):
    failover, large = result["failover_ms"], result["large"]
    rows = [
        *([NAMES[side], spread(ms)] for side, ms in failover.items()),
        [f"zkserver, {large['znodes']:,} znodes", spread(large["failover_ms"])],
    ]
    return "\n".join(
        [
            rates_table(result["rows"]),
            table(["kill -9 of the leader to the next write", "ms"], rows),
            f"A follower with {large['znodes']:,} znodes serves again {large['restart_ms']:.0f} ms after kill -9.\n",
        ]
    )


SECTIONS = [
    ("server", "One server", rates_table),
    ("crowds", "Many clients", crowds_text),
    ("readers", "Many readers of a large value", describe_large_value),
    ("capacity", "A million znodes", capacity_text),
    ("writes", "Sets on a large tree", describe_large_writes),
    ("ensembles", "Three servers", ensembles_text),
    ("outages", "One of three servers fails", describe_outages),
    ("metrics", "What metrics cost", metrics_text),
    ("mounts", "The mount", mounts_text),
    ("walks", "Walks through a mount", walks_text),
    ("trips", "Across a network", trips_text),
    ("saves", "Saves by a shell", saves_text),
    ("fleet", "A hundred mounts", fleet_text),
    ("sizing", "Large mounts", sizing_text),
    ("eviction", "Memory after an eviction", eviction_text),
    ("follow", "From a save to the reload", describe_follow),
    ("rollout", "What a rollout costs", describe_rollout),
    ("parallel", "What a parallel rollout costs", describe_parallel),
    ("publish", "What publishing costs", describe_publish),
    ("directories", "Publishing a directory", describe_directories),
    ("locks", "Locks", describe_locks),
    ("secured", "What TLS and SASL cost a client", describe_secured),
    ("shells", "zkcli and zkCli.sh", describe_shells),
    ("tree", "Export, import and verify", describe_whole_tree),
]


def write_report(results, folder):
    about = results["machine"]
    text = [
        "# Results of `make bench`\n",
        f"{about['processors']}, Linux {about['kernel']}, {about['date']}. The load"
        " generators run on the same machine. Every write is on disk before it is answered, Redis' too."
        f" Apache's server is {about.get('apache', 'that of Debian')}, unless a part names another."
        " docs/dev/benchmarks.md explains the figures.\n",
        "A figure with a range is the median, the lowest and the highest of its rounds. A ratio with a range is the median of the"
        " rounds' ratios, with its 99 % confidence interval or, below eight rounds, the lowest and the highest. A time or rate"
        " without a range is from few rounds or one: treat a difference below a factor of 1.5 as noise, and more for a p99.\n",
    ]
    plots = {"server": results.get("server"), "ensembles": results.get("ensembles", {}).get("rows")}
    for part, title, describe in SECTIONS:
        if part in results:
            text.append(f"## {title}\n\nMeasured at commit {results['commits'].get(part, 'unknown')}.\n")
            if plots.get(part):
                plot_rates(plots[part], folder / f"{part}.svg")
                text.append(f"![{title}: requests a second]({part}.svg)\n")
            text.append(describe(results[part]))
    (folder / "RESULTS.md").write_text("\n".join(text))
