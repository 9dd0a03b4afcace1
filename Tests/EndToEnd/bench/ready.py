#!/usr/bin/env python3
"""How long `martlet serve` takes from its start on an empty directory to its first 200 of /readyz.

The result depends on the machine, so it is not a test. Usage: ready.py [ROUNDS]
"""
import statistics
import sys
import tempfile
import time

from harness import Node, until

ROUNDS = int(sys.argv[1]) if len(sys.argv) > 1 else 20


def one_round(folder):
    node = Node(folder)
    start = time.monotonic()
    node.launch()
    try:
        until(node.is_ready, "the node is ready", pause=0.001)
        return time.monotonic() - start
    finally:
        node.close()


times = []
for _ in range(ROUNDS):
    with tempfile.TemporaryDirectory() as folder:
        times.append(one_round(folder) * 1000)
print(f"ready after {statistics.median(times):.0f} ms in the median, "
      f"{max(times):.0f} ms at worst, of {ROUNDS} starts on an empty directory")
