#!/usr/bin/env python3
"""Checks snapshots between an earlier program and this one: check_snapshots.py EARLIER

One program sends a snapshot. The other one receives it and crashes during the installation. The
first program then completes the installation in that directory. Both programs take both roles."""
import os, sys
from check_mixed import ask, expect, lead
from harness import CORES, PROGRAM, WAIT_SECONDS, Cluster

VALUES = 80  # Values of 1 MiB: more than the log keeps.


def value(number):
    return f"{number:04}" * (1 << 18)


def check(sender, receiver, point, cluster):
    cluster.program = sender
    (leader,) = cluster.add(1)
    for number in range(VALUES):
        expect(ask(leader, "PUT", f"/v1/raw/kv/{number}", value(number)), 200)
    cluster.until(
        lambda: leader.metric("martlet_raft_log_entries") < VALUES / 2, "it truncates its log")
    follower = cluster.new_node("--failpoints", f"{point}=panic")
    follower.program, follower.variables = receiver, {"SWIFT_BACKTRACE": "enable=no"}
    follower.launch()
    crash = follower.process.wait(WAIT_SECONDS)
    assert crash != 0 and os.listdir(follower.data / "snapshots"), follower.log.read_text()
    follower.program, follower.options = sender, []
    cluster.start([follower])
    lead(cluster, follower)
    assert follower.metric("martlet_snapshots_total", 'event="received"') == 0
    for number in range(VALUES):
        assert ask(follower, "GET", f"/v1/raw/kv/{number}") == (200, f'"{value(number)}"')


if __name__ == "__main__":
    earlier, program = os.path.abspath(sys.argv[1]), PROGRAM
    for point in "snapshot.cleared", "snapshot.taken":
        for sender, receiver in (program, earlier), (earlier, program):
            with Cluster(options=CORES) as cluster:
                check(sender, receiver, point, cluster)
    print("each program receives the snapshots of the other, and completes its installations")
