"""Measures how evenly a node uses its event loops, by the CPU time of each thread.

    make bench-scaling OPTIONS='--only threads'

Three nodes with four loops each have 50 regions, and get the same load. Given a core for each loop,
the busiest one limits the node.
"""

import collections
import contextlib
import statistics
from pathlib import Path

from measuring import generate_everywhere, print_table, running, write_bench_keys

CORES = 4
REGIONS = 50
KEYS = 5000


def thread_seconds(node):
    """The CPU time of each event loop by its index, and of the other threads under None."""
    seconds = collections.Counter()
    for task in Path(f"/proc/{node.process.pid}/task").iterdir():
        # A thread may end meanwhile.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            name = (task / "comm").read_text()
            loop = int(name.split("#")[1]) - 1 if name.startswith("NIO-ELT-") else None
            seconds[loop] += int((task / "schedstat").read_text().split()[0]) / 1e9
    return seconds


def measure_threads(options):
    rows = []
    with running() as cluster:
        cluster.options = ["--cores", str(CORES), "--cache-size", "16MiB"]
        cluster.create(3)
        for region in range(1, REGIONS):
            cluster.split(f"bench:{region * KEYS // REGIONS:010}")
        write_bench_keys(cluster, KEYS)
        cluster.spread_leaders()
        before = [thread_seconds(node) for node in cluster.nodes]
        generate_everywhere(cluster, options.seconds, options.rate, "--keys", KEYS)
        for node, then in zip(cluster.nodes, before, strict=True):
            seconds = thread_seconds(node) - then
            loops = [seconds[index] for index in range(CORES)]
            cells = [f"{each * 1000:.0f} ms" for each in (*loops, seconds[None])]
            rows.append([node.id, *cells, f"{max(loops) / statistics.mean(loops):.2f}"])
    titles = [f"loop {index}" for index in range(CORES)]
    print_table(["store", *titles, "other threads", "busiest loop / mean"], rows)
