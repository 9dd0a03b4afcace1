# Measures what regions cost, on one node and on three: throughput, idle memory and CPU, restart.
#
#   python3 Tests/Bench/regions.py
#   REGIONS=1,10,100 NODES=3 python3 Tests/Bench/regions.py
#
# The same keys are divided into more and more regions of equal size, and all load goes to one node.
# CPU per request is the sum over all nodes; it depends less on other programs than the rate does.
import os
import shutil
import tempfile
import time

import bench
import cluster
import load
import peers

REGIONS = [int(count) for count in os.environ.get("REGIONS", "1,10,100,10000").split(",")]
NODES = [int(count) for count in os.environ.get("NODES", "1,3").split(",")]
SLEEP_SECONDS = 5  # idle regions sleep after three seconds
IDLE_SECONDS = 5


def cpu_seconds(server):
    ticks = 0
    for process in server.processes:
        with open(f"/proc/{process.pid}/stat") as stat:
            ticks += sum(map(int, stat.read().rpartition(")")[2].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def split(server, count):
    """Splits region 1 in ascending order, so that its leader runs every split."""
    client = peers.Client(server.port)
    for number in range(1, count):
        body = {"key": peers.key(number * peers.KEYS // count)}
        client.send("POST", "/v1/regions/1/split", body)


def under_load(server, kind):
    before = cpu_seconds(server)
    result = load.wrk(server, server.requests[kind], bench.SECONDS)
    micros = (cpu_seconds(server) - before) / result["count"] * 1e6
    return f"{result['rate']:,.0f} ({micros:.0f} µs)"


def idle(server):
    time.sleep(SLEEP_SECONDS)
    before = cpu_seconds(server)
    time.sleep(IDLE_SECONDS)
    share = (cpu_seconds(server) - before) / IDLE_SECONDS / len(server.processes)
    return [f"{server.resident_bytes() / len(server.processes) / 2**20:.0f} MiB", f"{share:.1%}"]


def restart(server):
    """The time from the start of all nodes until one has caught up in every region."""
    commands = [process.args for process in server.processes]
    server.stop()
    start = time.monotonic()
    for command in commands:
        server.spawn(*command)
    cluster.wait("the restart", lambda: server.call("GET", "/readyz"))
    return f"{time.monotonic() - start:.1f} s"


def measure(nodes, count):
    work = tempfile.mkdtemp(prefix="martlet-regions-")
    server = (peers.Martlet if nodes == 1 else cluster.MartletCluster)(work, bench.PORT)
    try:
        server.start()
        server.fill()
        split(server, count)
        cells = idle(server) + [under_load(server, kind) for kind in ("get", "put")]
        return cells + [restart(server)]
    finally:
        server.stop()
        shutil.rmtree(work)


if __name__ == "__main__":
    print("| nodes | regions | idle memory | idle CPU | GET/s (CPU) | PUT/s (CPU) | restart |")
    print("|---" * 7 + "|")
    for nodes in NODES:
        for count in REGIONS:
            print(f"| {nodes} | {count:,} | {' | '.join(measure(nodes, count))} |", flush=True)
