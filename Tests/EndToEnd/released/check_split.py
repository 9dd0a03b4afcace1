#!/usr/bin/env python3
"""Checks splits against a program without regions: check_split.py EARLIER

The first split is refused while a member runs EARLIER. Afterwards EARLIER neither opens a data
directory nor becomes a voter, and its log says why."""
import os, sys
from check_mixed import ask, expect, lead, replace
from harness import CORES, PROGRAM, WAIT_SECONDS, Cluster


def check(earlier, cluster):
    (first,) = cluster.add(1)
    cluster.program = earlier
    (second,) = cluster.add(1)

    def split():
        return ask(first, "POST", "/v1/regions/1/split", {"key": "m"})

    def voters(node):
        regions = ask(node, "GET", "/v1/regions")[1]["regions"]
        return [sum(each["role"] != "learner" for each in region["replicas"]) for region in regions]

    cluster.until(lambda: voters(second) == [2], "a second voter")
    expect(ask(first, "PUT", "/v1/raw/kv/a", "kept"), 200)
    expect(split(), 409, "tore 2")
    replace(cluster, second, PROGRAM)
    lead(cluster, first)
    cluster.until(lambda: split()[0] == 200, "the split")
    cluster.until(lambda: voters(second) == [2, 2], "the second store applies the split")

    second.stop()
    second.program = earlier
    second.launch()
    second.process.wait(WAIT_SECONDS)
    assert "data_newer_format" in second.log.read_text(), second.log.read_text()
    second.program = PROGRAM
    cluster.start([second])

    third = cluster.new_node()
    third.launch()
    cluster.until(lambda: "a version without regions" in third.log.read_text(), "the refusal")
    assert voters(first) == [2, 2]
    replace(cluster, third, PROGRAM)
    cluster.until(lambda: voters(third) == [3, 3], "the third store votes after its upgrade")
    expect(ask(third, "GET", "/v1/raw/kv/a?replica=any"), 200, "kept")
    print("the first split waits for all upgrades; afterwards the earlier program is refused")


if __name__ == "__main__":
    with Cluster(options=CORES) as cluster:
        check(os.path.abspath(sys.argv[1]), cluster)
