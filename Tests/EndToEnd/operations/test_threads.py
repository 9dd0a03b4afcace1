"""The names of a node's threads, and their CPU times in its metrics."""

import re

from harness import MIB

POOLS, LOOPS = "martlet_thread_cpu_seconds_total", "martlet_loop_cpu_seconds_total"


def series(node, name):
    found = re.findall(rf'(?m)^{name}\{{\w+="(\w+)"\}} (\S+)$', node.send("GET", "/metrics").text)
    return {label: float(value) for label, value in found}


def test_every_pool_and_every_loop_has_its_time(start):
    node = start("--cores", "63")
    counts = series(node, "martlet_threads")
    assert all(counts.values()), counts
    assert [counts[pool] for pool in ("loops", "queries", "log")] == [63, 63, 1]
    before = series(node, POOLS)
    node.succeed("PUT", "/v1/kv/large", b"x" * MIB)
    loops, least = series(node, LOOPS), node.cpu_seconds()
    after = series(node, POOLS)
    assert all(after[pool] >= before[pool] for pool in counts) and after["log"] > before["log"]
    assert least <= sum(after.values())
    assert sum(after.values()) - after["other"] <= node.cpu_seconds()
    assert set(loops) == set(map(str, range(63)))
    assert 0 < sum(loops.values()) <= after["loops"]
