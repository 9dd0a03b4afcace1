"""What the measurements of scaling share: a cluster and its load."""

import concurrent.futures
import json
import os
import subprocess

from harness import PROGRAM, Cluster, patience, require
from sizes import OPTIONS

VALUE_BYTES = 1024
WARMUP_SECONDS = 1


def running(region_size="1GiB"):
    return Cluster(replicas=3, options=[*OPTIONS, "--cores", "1", "--region-size", region_size])


def generate(url, seconds, *options):
    """Runs `martlet bench`, and returns its result. No request may fail."""
    command = [PROGRAM, "bench", url, "--duration", f"{seconds}s", "--json", *map(str, options)]
    run = subprocess.run(
        command, capture_output=True, text=True, env={}, timeout=seconds + patience(600)
    )
    require(run.returncode == 0, f"martlet bench: {run.stderr}{run.stdout}")
    result = json.loads(run.stdout)
    require(result["count"] and not result["errors"], f"martlet bench: {run.stdout}")
    return result


def generate_everywhere(cluster, seconds, rate, *options, connections=16):
    """Divides a mixed load of reads and writes equally among all nodes."""

    def run(node):
        share = ["--rate", rate // len(cluster.nodes), "--seed", node.id]
        shape = ["--workload", "mixed", "--connections", connections]
        shape += ["--warmup", f"{WARMUP_SECONDS}s"]
        return generate(node.url, seconds, *share, *shape, *options)

    with concurrent.futures.ThreadPoolExecutor(len(cluster.nodes)) as pool:
        return list(pool.map(run, cluster.nodes))


def cpu_during(nodes, action):
    """Returns the result of an action, and the CPU seconds of each node."""
    before = [node.cpu_seconds() for node in nodes]
    result = action()
    return result, [node.cpu_seconds() - then for node, then in zip(nodes, before, strict=True)]


def write_bench_keys(cluster, count):
    """Writes the keys of `martlet bench`, with values that compression hardly shrinks."""
    for first in range(0, count, 500):
        ops = [
            {"op": "put", "key": f"bench:{number:010}", "value": os.urandom(VALUE_BYTES // 2).hex()}
            for number in range(first, min(first + 500, count))
        ]
        results = cluster.succeed("POST", "/v1/raw/batch", {"ops": ops})["results"]
        require(all(each["ok"] for each in results), str(results)[:400])
