"""Which reads yield the processor to other requests."""

import contextlib
import os
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness import SMALL, Client, until

RIGHTS = [{"space": "kv", "prefix": "", "read": True}]


def lowered_threads(node):
    lowered = []
    for thread in os.listdir(f"/proc/{node.process.pid}/task"):
        # A thread of the start may end meanwhile.
        with contextlib.suppress(ProcessLookupError):
            if os.getpriority(os.PRIO_PROCESS, int(thread)) > os.nice(0):
                lowered.append(thread)
    return lowered


def time_slice(thread):
    """In nanoseconds; None if the kernel does not show it, or lets no thread choose it."""
    file = Path(f"/proc/{thread}/sched")
    version = [int(part) for part in re.findall(r"\d+", os.uname().release)[:2]]
    found = file.exists() and re.search(r"se\.slice +: +(\d+)", file.read_text())
    return int(found[1]) if found and version >= [6, 12] else None


@pytest.mark.skipif(os.nice(0) == 19, reason="no priority is lower")
def test_only_the_counts_of_a_limited_token_have_a_lower_priority(new_cluster):
    node = new_cluster(1, tokens=True)[0]
    rows = [{"op": "put", "key": f"rows/{number}", "value": "1"} for number in range(1000)]
    node.succeed("POST", "/v1/txn", {"then": rows})
    # Writes can wait for compactions and snapshots, whose threads exist from the start.
    assert lowered_threads(node) == []
    for name, limits in {"free": {}, "limited": {"work_per_second": 10**6}}.items():
        secret = node.succeed("PUT", f"/v1/tokens/{name}", {"rights": RIGHTS, **limits})["secret"]
        with Client(node.url, secret) as client:
            assert client.succeed("GET", "/v1/count?prefix=rows/")["count"] == len(rows)
        assert bool(lowered_threads(node)) == bool(limits)
    assert {time_slice(thread) for thread in lowered_threads(node)} <= {4_000_000, None}


def test_a_core_reads_its_sockets_while_the_results_of_threads_keep_it_busy(new_cluster):
    """A sum reads four regions at a time, and one has its result while the next is queued."""
    regions, failpoint = 80, "/v1/debug/failpoints/read.queue"
    cluster = new_cluster(1, options=[*SMALL, "--enable-failpoints"])
    for number in range(1, regions):
        cluster.split(f"{number:02}", "kv")
    node = cluster[0]
    for number in range(regions):
        rows = [{"op": "put", "key": f"{number:02}/{n}", "value": '{"n":1}'} for n in range(1000)]
        node.succeed("POST", "/v1/txn", {"then": rows})
    node.succeed("PUT", failpoint, {"actions": "sleep(20)"})
    query = {"columns": [{"name": "n", "type": "int64"}],
             "aggregates": [{"op": "sum", "column": "n"}]}
    with node.connect() as client, ThreadPoolExecutor(1) as pool:
        run = pool.submit(node.succeed, "POST", "/v1/query?timeout_ms=60000", query)
        seen = set()

        def has_ended():
            seen.add(client.succeed("GET", failpoint)["hits"])
            return run.done()

        until(has_ended, "the end of the query", pause=0)
    assert run.result()["rows"] == [{"sum_n": 1000 * regions}]
    # A core that does not yield answers only before the first read and after the last ones.
    assert len(seen) >= 5
