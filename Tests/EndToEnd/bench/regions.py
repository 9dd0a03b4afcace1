# Measures what regions and splits cost, on one node and on three.
#
#   make bench-regions
#   ONLY=count REGIONS=1,100 NODES=3 CORES=1 ROUNDS=5 SECONDS=10 python3 regions.py
#
# Run it in this folder, with PYTHONPATH=.. for the harness.
#
# ONLY selects parts:
#   count    The same keys in more and more regions: throughput, idle memory and CPU, restart.
#   order    New keys in ascending and in random order, while regions split by size.
#   latency  The p99 of keys outside a range that is split 100 times.
#
# Every node gets the same share of the closed-loop load, so one region and many forward equally
# often. CPU per request is the sum over all nodes; it depends less on other programs than the rate.
import concurrent.futures
import os
import statistics
import time

import bench
import cluster
import load
import peers
import splitting

REGIONS = [int(count) for count in os.environ.get("REGIONS", "1,10,100,10000").split(",")]
NODES = [int(count) for count in os.environ.get("NODES", "1,3").split(",")]
ROUNDS = int(os.environ.get("ROUNDS", "3"))
SECONDS = int(os.environ.get("SECONDS", "2"))
RATE = int(os.environ.get("RATE", "2000"))  # requests per second outside of the split range
SLEEP_SECONDS = 5  # idle regions sleep after three seconds
IDLE_SECONDS = 4
SPLITS = 100

# Each request writes a new key. Its value is 1,000 random letters, so that regions grow quickly.
NEW_KEYS = """
local count, letters = 0, {}
for i = 1, 1000000 do letters[i] = string.char(math.random(48, 122)) end
letters = table.concat(letters)
request = function()
  count = count + 1
  local from = math.random(#letters - 1000)
  return wrk.format(
    "PUT", string.format("/v1/raw/kv/k%%012d", %s), nil, letters:sub(from, from + 999))
end
"""


def row(*cells):
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def heading(*titles):
    print()
    row(*titles)
    print("|---:" * len(titles) + "|")


def cpu_seconds(nodes):
    return sum(map(cluster.processor_seconds, nodes.processes))


def under_load(nodes, kind):
    """The median rate, and the CPU time per request in microseconds."""
    def run(port):
        target = cluster.View(nodes, port)
        return load.wrk(target, nodes.requests[kind], SECONDS, 64 // len(nodes.ports))

    before, rates, count = cpu_seconds(nodes), [], 0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for _ in range(ROUNDS):
            results = list(pool.map(run, nodes.ports.values()))
            rates.append(sum(result["rate"] for result in results))
            count += sum(result["count"] for result in results)
    return statistics.median(rates), (cpu_seconds(nodes) - before) / count * 1e6


def idle(nodes):
    """The resident bytes and the share of a core of one node."""
    time.sleep(SLEEP_SECONDS)
    before = cpu_seconds(nodes)
    time.sleep(IDLE_SECONDS)
    share = (cpu_seconds(nodes) - before) / IDLE_SECONDS
    return nodes.resident_bytes() / len(nodes.ports), share / len(nodes.ports)


def outages(nodes, count):
    """The times until every region has a leader: after all nodes start, and after one is killed."""
    commands = [process.args for process in nodes.processes]
    nodes.stop()
    for command in commands:
        nodes.spawn(*command)
    start = nodes.await_leaders(count, nodes.ports)
    if len(nodes.ports) == 1:
        return start, ""
    victim = max(nodes.ports, key=nodes.leader_count)
    nodes.processes[victim - 1].kill()
    return start, nodes.await_leaders(count, set(nodes.ports) - {victim})


def measure_count():
    heading("nodes", "regions", "GET/s (CPU)", "PUT/s (CPU)", "idle memory", "idle CPU",
            "per idle region", "start", "kill of one")
    for size in NODES:
        first = None
        for count in REGIONS:
            with splitting.running(size) as nodes:
                nodes.fill()
                nodes.divide([peers.key(n * peers.KEYS // count) for n in range(1, count)])
                memory, share = idle(nodes)
                loads = [under_load(nodes, kind) for kind in ("get", "put")]
                times = outages(nodes, count)
            first = first or {"count": count, "memory": memory, "share": share, "loads": loads}
            rates = [f"{rate:,.0f}, {rate / base:.0%} ({micros:.0f} µs)"
                     for (rate, micros), (base, _) in zip(loads, first["loads"])]
            # With fewer regions, the difference to the first row is noise.
            added = count - first["count"]
            each = "" if added < 1000 else (
                f"{(memory - first['memory']) / added / 1024:.1f} KiB, "
                f"{(share - first['share']) / added * 1e6:.1f} µs/s")
            row(size, f"{count:,}", *rates, f"{memory / 2**20:.0f} MiB", f"{share:.1%}", each,
                *times)


def write_new_keys(size, number):
    """Returns the rate and the number of regions. One generator keeps the keys in order."""
    with splitting.running(size, "--region-size", "8MiB") as nodes:
        script = NEW_KEYS % number
        rate = load.wrk(nodes, nodes.requests["put"], 2 * ROUNDS * SECONDS, script=script)["rate"]
        return rate, len(nodes.regions())


def measure_order():
    heading("nodes", "random keys, PUT/s", "regions", "ascending keys, PUT/s", "regions",
            "ratio (≥ 0.8)")
    for size in NODES:
        random, random_count = write_new_keys(size, "math.random(1e12)")
        ascending, ascending_count = write_new_keys(size, "count")
        row(size, f"{random:,.0f}", random_count, f"{ascending:,.0f}", ascending_count,
            f"{ascending / random:.2f}")


def use_split_range(nodes, keys, is_over):
    """Writes and reads about 200 times per second through all nodes. Returns the failures."""
    clients = [peers.Client(port) for port in nodes.ports.values()]
    failures = count = 0
    while not is_over():
        count += 1
        client, target = clients[count % len(clients)], f"/v1/raw/kv/{keys[count * 37 % SPLITS]}"
        for method, body in (("PUT", b"1"), ("GET", None)):
            failures += client.send(method, target, body, range(600))[0] != 200
        time.sleep(0.01)
    return failures


def outside_latency(nodes, keys, splits):
    """The p99 outside of the range of these keys, all failed requests, and the splits in time."""
    seconds, done = 3 * SECONDS, 0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        outside = pool.submit(load.open_loop, nodes, "mixed", RATE, seconds, False)
        inside = pool.submit(use_split_range, nodes, keys, outside.done)
        # The splits are spread over the measurement, which follows a second of warm-up.
        start = time.monotonic() + 1.1
        while done < splits and not outside.done():
            time.sleep(max(0, start + 0.9 * seconds * done / splits - time.monotonic()))
            nodes.split(keys[done * 37 % SPLITS])
            done += 1
        return outside.result()["p99"], outside.result()["errors"] + inside.result(), done


def measure_latency():
    heading("nodes", "normal p99", "p99 during splits", "ratio (< 2)", "splits of each round",
            "failed requests")
    for size in NODES:
        quiet, busy = [], []
        with splitting.running(size) as nodes:
            # The keys of `martlet bench` sort before this border, and the split range after it.
            nodes.split("z")
            load.open_loop(nodes, "mixed", RATE, 1, True)
            for turn in range(ROUNDS):
                keys = [f"z{turn}-{number:03d}" for number in range(SPLITS)]
                quiet.append(outside_latency(nodes, keys, 0))
                busy.append(outside_latency(nodes, keys, SPLITS))
        normal, during = (statistics.median(p99 for p99, _, _ in runs) for runs in (quiet, busy))
        row(size, f"{normal:.1f} ms", f"{during:.1f} ms", f"{during / normal:.2f}",
            ", ".join(str(done) for _, _, done in busy),
            sum(failed for _, failed, _ in quiet + busy))


if __name__ == "__main__":
    parts = {"order": measure_order, "latency": measure_latency, "count": measure_count}
    print(f"{bench.machine()}; --cores {os.environ.get('CORES', 'by default')}.")
    for name, measure in parts.items():
        if name in (bench.ONLY or parts):
            measure()
