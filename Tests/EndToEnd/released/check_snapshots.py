#!/usr/bin/env python3
"""Checks snapshots between an earlier program and this one: check_snapshots.py EARLIER PROGRAM

One program sends a snapshot. The other one receives it and crashes during the installation. The
first program then completes the installation in that directory. Both programs take both roles."""
import os, subprocess, sys, tempfile
from check_mixed import Node, expect

VALUES = 80  # Values of 1 MiB: more than the log keeps.


def value(number):
    return f"{number:04}" * (1 << 18)


def metric(node, name):
    lines = node.ask("GET", "/metrics")[1].splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith(name + " "))


def check(sender, receiver, point, folder):
    leader, follower = Node(1, sender, folder), Node(2, sender, folder)
    try:
        leader.start()
        for number in range(VALUES):
            expect(leader.ask("PUT", f"/v1/raw/kv/{number}", value(number)), 200)
        leader.wait(
            lambda: metric(leader, "martlet_raft_log_entries") < VALUES / 2, "to truncate its log")
        crash = subprocess.run(
            [receiver, "serve", "--data-dir", f"{folder}/2", "--listen",
             f"127.0.0.1:{follower.port}", "--join", leader.url, "--failpoints", f"{point}=panic"],
            capture_output=True, text=True, timeout=120, env={"SWIFT_BACKTRACE": "enable=no"})
        assert crash.returncode != 0 and os.listdir(f"{folder}/2/snapshots"), crash.stderr
        follower.start()
        follower.lead([leader, follower])
        assert metric(follower, 'martlet_snapshots_total{event="received"}') == 0
        for number in range(VALUES):
            assert follower.ask("GET", f"/v1/raw/kv/{number}") == (200, f'"{value(number)}"')
    finally:
        for node in leader, follower:
            if node.process:
                node.process.kill()
                node.process.wait()


if __name__ == "__main__":
    earlier, program = map(os.path.abspath, sys.argv[1:3])
    for point in "snapshot.cleared", "snapshot.taken":
        for sender, receiver in (program, earlier), (earlier, program):
            with tempfile.TemporaryDirectory() as folder:
                check(sender, receiver, point, folder)
    print("each program receives the snapshots of the other, and completes its installations")
