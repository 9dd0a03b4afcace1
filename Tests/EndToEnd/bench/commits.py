# The cost of commits: one and two phases, the largest transactions, a lost coordinator.
#
#   make bench-commits
#   python3 commits.py large  some of: phases, small, large, crash
#
# Run it in this folder, with PYTHONPATH=.. for the harness.
#
# Each measurement starts new nodes and prints a Markdown table. Requests go to the leader.
import base64
import itertools
import json
import os
import queue
import random
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import bench
import cluster
import load
import peers
import results
from peers import JSON, KEYS, VALUE, Client, Request, key

ONE_PHASE_KEYS = 1000  # the most keys that commit in one phase
LARGE_CLIENTS = 10
LARGE_KEYS = 10_000
LARGE_VALUE_BYTES = 1632  # with keys and JSON, a body of just under 16 MiB
GETS_PER_SECOND = 200
READERS = 64
RETRY_SECONDS = 0.1


class ClusterWithFailpoints(cluster.MartletCluster):
    def serve(self, node, *options):
        super().serve(node, "--enable-failpoints", *options)


def running(nodes):
    return bench.running(peers.Martlet if nodes == 1 else ClusterWithFailpoints)


def puts(indexes, value=VALUE.decode):
    ops = [{"op": "put", "key": key(index), "value": value()} for index in indexes]
    return json.dumps({"then": ops}, separators=(",", ":")).encode()


def transact(server, bodies, connections):
    """Medians of wrk's figures and of `per_core`, the transactions per CPU second of all nodes."""
    request = Request("POST", lambda i: "/v1/txn", lambda i: bodies[i], JSON, len(bodies))
    rounds = []
    for _ in range(bench.ROUNDS):
        before = sum(map(cluster.processor_seconds, server.processes))
        figure = load.wrk(server, request, bench.SECONDS, connections)
        used = sum(map(cluster.processor_seconds, server.processes)) - before
        rounds.append(figure | {"per_core": figure["count"] / used})
    return {name: statistics.median(figure[name] for figure in rounds) for name in rounds[0]}


def measure_phases():
    yield "nodes", "keys", "phases", "one client: p50, ms", "p99, ms", "8 clients: transactions/s"
    for nodes, phases in itertools.product((1, 3), (1, 2)):
        size = ONE_PHASE_KEYS + phases - 1
        bodies = [puts(range(n * size, (n + 1) * size)) for n in range(100)]
        with running(nodes) as server:
            one, many = transact(server, bodies, 1), transact(server, bodies, 8)
        yield nodes, size, phases, one["p50"], one["p99"], many["rate"]


def measure_small():
    yield "nodes", "transactions of ten puts/s", "p99, ms", "per CPU second"
    bodies = [puts(random.sample(range(1_000_000), 10)) for _ in range(KEYS)]
    for nodes in (1, 3):
        with running(nodes) as server:
            figure = transact(server, bodies, 64)
        yield nodes, figure["rate"], figure["p99"], figure["per_core"]


def commit_large(port, body):
    """Returns how often the node refused the transaction as overloaded before it committed."""
    refusals = 0
    while Client(port).send("POST", "/v1/txn", body, expected=(200, 429))[0] == 429:
        refusals += 1
        time.sleep(RETRY_SECONDS)
    return refusals


def peak_mebibytes(process):
    with open(f"/proc/{process.pid}/status") as status:
        return next(int(line.split()[1]) / 1024 for line in status if line.startswith("VmHWM:"))


def run_large(server, bodies):
    """A GET's latency counts from when it was due, so a stall counts for every GET it delays."""
    reader, idle, gets = Client(server.port), queue.LifoQueue(), []
    reader.send("PUT", "/v1/kv/other", VALUE)
    for _ in range(READERS):
        client = Client(server.port)
        client.send("GET", "/v1/kv/other")
        idle.put(client)

    def get(due):
        client = idle.get()
        try:
            client.send("GET", "/v1/kv/other")
            return (time.monotonic() - due) * 1000
        finally:
            idle.put(client)

    with ThreadPoolExecutor(len(bodies) + READERS) as pool:
        began = due = time.monotonic()
        writers = [pool.submit(commit_large, server.port, body) for body in bodies]
        while not all(writer.done() for writer in writers):
            time.sleep(max(0, due - time.monotonic()))
            gets.append(pool.submit(get, due))
            due += 1 / GETS_PER_SECOND
    refusals = sum(writer.result() for writer in writers)
    latencies = [done.result() for done in gets]
    seconds = time.monotonic() - began
    memory = max(map(peak_mebibytes, server.processes))
    if (count := reader.call("GET", "/v1/count?prefix=k")["count"]) != len(bodies) * LARGE_KEYS:
        raise RuntimeError(f"only {count} keys were written")
    percentiles = statistics.quantiles(latencies, n=100, method="inclusive")
    return seconds, refusals, memory, percentiles[49], percentiles[98]


def measure_large():
    yield ("nodes", "ten transactions of 16 MiB, s", "429 responses",
           "peak memory, MiB", "GET: p50, ms", "p99, ms")

    def incompressible():
        return base64.b64encode(os.urandom(LARGE_VALUE_BYTES // 4 * 3)).decode()

    bodies = [puts(range(n * LARGE_KEYS, (n + 1) * LARGE_KEYS), incompressible)
              for n in range(LARGE_CLIENTS)]
    for nodes in (1, 3):
        rounds = []
        for _ in range(bench.ROUNDS):
            with running(nodes) as server:
                rounds.append(run_large(server, bodies))
        yield nodes, *map(statistics.median, zip(*rounds))


def crash_coordinator(server, port, failpoint, hits):
    """Seconds from the crash until all keys were read; None if the commit has fewer hits."""
    size = 2 * ONE_PHASE_KEYS
    coordinator = Client(port)
    coordinator.send("PUT", "/v1/kv/other", VALUE)
    coordinator.call("PUT", f"/v1/debug/failpoints/{failpoint}", {"actions": f"{hits}*off->panic"})
    try:
        coordinator.send("POST", "/v1/txn", puts(range(size)))
        coordinator.send("GET", "/livez")  # the last steps may follow the response
        return None
    except ConnectionError:
        began = time.monotonic()
    reader = Client(next(other for other in server.ports.values() if other != port))
    cluster.wait("the keys", lambda: reader.send("GET", "/v1/count", None, (200, 503))[0] == 200)
    seconds = time.monotonic() - began
    if (count := reader.call("GET", "/v1/count?prefix=k")["count"]) not in (0, size):
        raise RuntimeError(f"{count} of {size} keys were written")
    return seconds


def measure_crash():
    yield "coordinator", "crashes", "until all keys are readable: median, s", "maximum"
    os.environ["SWIFT_BACKTRACE"] = "enable=no"  # a stack trace would delay the end of the process
    for role, failpoint in (("follower", "forward.answered"), ("leader", "shard.write")):
        times = []
        for hits in itertools.count(1):
            with running(3) as server:
                port = server.port if role == "leader" else server.follower.port
                seconds = crash_coordinator(server, port, failpoint, hits)
            if seconds is None:
                break
            times.append(seconds)
        yield role, len(times), statistics.median(times), max(times)


def run():
    os.makedirs(bench.FOLDER, exist_ok=True)
    measurements = {
        "phases": measure_phases, "small": measure_small,
        "large": measure_large, "crash": measure_crash}
    print(f"{bench.machine()}; ROUNDS={bench.ROUNDS} SECONDS={bench.SECONDS}, medians.")
    for name in sys.argv[1:] or measurements:
        rows = measurements[name]()
        results.save(name, next(rows), rows)


if __name__ == "__main__":
    run()
