# What many regions cost: three nodes with 1, 3 and 50 regions, beside etcd.
#
#   make bench PARTS=across
#   ONLY=across,latency python3 across.py    some of: across, within, put, raw, crowd, latency
#
# Run it in this folder, with PYTHONPATH=.. for the harness.
#
# MARTLET_PROGRAM selects the program and BENCH_PORT the first of 300 ports. The 64 connections are
# spread over the nodes, and so are the leaders. The last table counts the work of all nodes per
# request, which depends less on other programs than a rate does.
import contextlib
import glob
import json
import os
import re
import subprocess
import tempfile

import bench
import cluster
import load
import peers
import results
import spaces
from peers import KEYS, VALUE, Client, Request, key

REGIONS = int(os.environ.get("REGIONS", "50"))  # for each of the two key spaces
ONE, MANY, ETCD = "one region", f"{REGIONS} regions", "etcd"
FEW = "3 regions"
DIVIDED = {FEW: 3, MANY: REGIONS}
CONNECTIONS = (22, 21, 21)
TITLES = {
    "across": "transaction, two keys in two regions",
    "within": "transaction, two keys in one region",
    "put": "PUT `/v1/kv`",
    "raw": "PUT `/v1/raw`",
    "crowd": "transaction in two regions, 512 clients",
    "latency": "transaction in two regions, one client",
}
METRICS = {
    "log entries": "martlet_raft_proposal_writes_count",
    "writes in them": "martlet_raft_proposal_writes_sum",
    "syncs": "martlet_wal_fsync_duration_seconds_count",
    "applies to RocksDB": "martlet_raft_apply_duration_seconds_count",
    "bytes to peers": 'martlet_peer_transferred_bytes_total{direction="sent"}',
}
COUNTS = [*METRICS, "write calls", "thread switches"]
BUSIEST = "busiest thread, µs"


def request_for(kind, name):
    if kind == "raw":
        return Request("PUT", lambda index: f"/v1/raw/kv/{key(index)}", lambda index: VALUE)
    if kind == "put":
        return spaces.ETCD_PUT if name == ETCD else spaces.PUT
    transaction = spaces.etcd_transaction if name == ETCD else spaces.transaction
    return transaction(spaces.neighbours if kind == "within" else spaces.far_apart)


def script(work, name, request):
    """Writes wrk's script once, so that the generators of a round start at the same time."""
    path = os.path.join(work, name)
    with open(path, "wb") as file:
        for index in range(request.count):
            start = f"{request.method} {request.target(index)} "
            file.write(start.encode() + request.body(index) + b"\n")
    headers = ", ".join(f'["{name}"]="{value}"' for name, value in request.headers.items())
    with open(path + ".lua", "w") as file:
        file.write(load.WRK_SCRIPT % {"targets": json.dumps(path), "headers": f"{{{headers}}}"})
    return path + ".lua"


def metrics(nodes):
    sums = {}
    for port in nodes.ports.values() if nodes.name == "martlet" else ():
        text = Client(port).send("GET", "/metrics")[1].decode()
        for name, value in re.findall(r"^(martlet_.*) (\S+)$", text, re.M):
            sums[name] = sums.get(name, 0) + float(value)
    return sums


def counters(nodes):
    """The sums over all nodes since their start."""
    sums = dict.fromkeys(["cpu", *COUNTS], 0.0)
    for process in nodes.processes:
        sums["cpu"] += cluster.processor_seconds(process) * 1e6
        with open(f"/proc/{process.pid}/io") as file:
            sums["write calls"] += int(re.search(r"syscw: (\d+)", file.read()).group(1))
        for path in glob.glob(f"/proc/{process.pid}/task/*/status"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(path) as file:
                switches = re.findall(r"ctxt_switches:\s+(\d+)", file.read())
                sums["thread switches"] += sum(map(int, switches))
    if values := metrics(nodes):
        sums |= {title: values[metric] for title, metric in METRICS.items()}
    return sums


def thread_times(nodes):
    times = {}
    for process in nodes.processes:
        for path in glob.glob(f"/proc/{process.pid}/task/*/schedstat"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(path) as file:
                times[path] = int(file.read().split()[0]) / 1e3
    return times


def measure(nodes, lua, kind):
    # The single client uses a node that does not lead region 1, as most clients do.
    loads = [(nodes.follower.port, 1)] if kind == "latency" else zip(
        nodes.ports.values(), [n * (8 if kind == "crowd" else 1) for n in CONNECTIONS], strict=True)
    before, threads = counters(nodes), thread_times(nodes)
    generators = [
        subprocess.Popen(
            [peers.find("wrk"), "-t1", f"-c{connections}", f"-d{bench.SECONDS}s", "--timeout",
             "10s", "-s", lua, f"http://127.0.0.1:{port}"], stdout=subprocess.PIPE, text=True)
        for port, connections in loads]
    outputs = [generator.communicate(timeout=bench.SECONDS + 60)[0] for generator in generators]
    # The second phase of a commit follows its response, and belongs to its cost.
    cluster.wait("the last commits", lambda: not metrics(nodes).get("martlet_txn_locks"))
    after = counters(nodes)
    figure, count, failures = {"rate": 0}, 0, 0
    for output in outputs:
        match = re.search(r"^RESULT (\d+) (\d+) (\d+) (\S+)", output, re.M)
        if not match:
            raise RuntimeError(f"wrk said: {output}")
        done, micros, errors, p50 = map(float, match.groups())
        figure = {"rate": figure["rate"] + done / micros * 1e6, "p50": p50 / 1e3}
        count, failures = count + done, failures + errors
    load.check(count, failures, f"{kind} against {nodes.name}", "".join(outputs))
    spent = (time - threads.get(path, 0) for path, time in thread_times(nodes).items())
    figure[BUSIEST] = max(spent, default=0) / count
    return figure | {name: (after[name] - before[name]) / count for name in after}


def regions(nodes):
    return Client(nodes.port).call("GET", "/v1/regions?limit=1000")["regions"]


def divide(nodes, count=REGIONS):
    """Splits both key spaces evenly, and gives the regions to the nodes in turn."""
    borders = [(space, key(n * KEYS // count)) for space in ("raw", "kv") for n in range(count)]
    clients = {str(node): Client(port) for node, port in nodes.ports.items()}

    def change(space, border, action, body):
        def attempt():
            query = f"/v1/regions?space={space}&key={border}"
            region = clients["1"].call("GET", query)["regions"][0]
            leader = clients.get(region.get("leader_store_id"))
            target = f"/v1/regions/{region['region_id']}/{action}"
            return leader and leader.send("POST", target, body, range(600))[0] == 200
        cluster.wait(f"{action} at {border}", attempt)

    for space, border in borders[1:]:
        change(space, border, "split", {"space": space, "key": border})
    for number, (space, border) in enumerate(borders[:-1]):
        change(space, border, "transfer-leader", {"store_id": str(number % len(clients) + 1)})


def start(stack, work, name):
    kind = cluster.EtcdCluster if name == ETCD else cluster.MartletCluster
    nodes = kind(os.path.join(work, name), bench.PORT + {FEW: 200, MANY: 100}.get(name, 0))
    stack.callback(nodes.kill)
    bench.say(f"starting {name}")
    first = nodes.port
    nodes.start()
    nodes.fill()
    if name == ETCD:
        nodes.ports = {node: first + node * 2 for node in cluster.NODES}
        return nodes
    spaces.fill(nodes)
    if name in DIVIDED:
        divide(nodes, DIVIDED[name])
    return nodes


def rounds(work, clusters, figures):
    scripts = {}
    for (kind, name) in figures:
        scripts[kind, name] = script(work, f"{kind}-{len(scripts)}", request_for(kind, name))
    for number in range(bench.ROUNDS):
        # The order alternates, so that no cluster always runs first.
        for kind, name in list(figures)[::-1 if number % 2 else 1]:
            figure = measure(clusters[name], scripts[kind, name], kind)
            figures[kind, name].append(figure)
            bench.say(f"round {number + 1}/{bench.ROUNDS}  {kind:8}{name:11}"
                      f"{figure['rate']:7.0f}/s {figure['cpu']:6.0f} µs")


def report(kinds, figures):
    def runs(kind, name):
        # Without regions, it does not matter how far apart the two keys are.
        same = "across" if kind == "within" and name not in DIVIDED else kind
        return figures.get((kind, name)) or figures.get((same, name), [])

    def row(kind, what):
        one, few, many, etcd = (runs(kind, name) for name in (ONE, FEW, MANY, ETCD))
        return [TITLES[kind], *(results.median(each, what) for each in (one, few, many, etcd)),
                results.ratio(many, one, what), results.ratio(many, etcd, what)]

    titles = [ONE, FEW, MANY, ETCD, f"{MANY} ÷ one", f"{MANY} ÷ etcd"]
    loaded = [kind for kind in kinds if kind != "latency"]
    results.save("across-rates", ["requests/s", *titles], [row(kind, "rate") for kind in loaded])
    results.save("across-cpu", ["CPU time, µs", *titles], [row(kind, "cpu") for kind in loaded])
    if "latency" in kinds:
        results.save("across-latency", ["median latency, ms", *titles], [row("latency", "p50")])
    results.save("across-counts", ["per request", "cluster", *COUNTS, BUSIEST], [
        [TITLES[kind], name, *(results.median(each, count) for count in [*COUNTS, BUSIEST])]
        for (kind, name), each in figures.items() if name != ETCD])


def run():
    kinds = [kind for kind in TITLES if kind in (bench.ONLY or TITLES)]
    if not kinds:
        raise SystemExit(f"ONLY takes some of {', '.join(TITLES)}.")
    names = [ONE, FEW, MANY] + ([ETCD] if peers.find("etcd") and kinds != ["raw"] else [])
    figures = {
        (kind, name): [] for kind in kinds for name in names if (kind, name) != ("raw", ETCD)
        and not (kind == "within" and name not in DIVIDED and "across" in kinds)}
    os.makedirs(bench.FOLDER, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=bench.FOLDER) as work, contextlib.ExitStack() as stack:
        clusters = {name: start(stack, work, name) for name in names}
        rounds(work, clusters, figures)
        report(kinds, figures)
        for name, expected in ((ONE, 1), (MANY, 2 * REGIONS)):
            if (count := len(regions(clusters[name]))) != expected:
                print(f"\nThe cluster of {name} ended with {count} regions, not {expected}.")


if __name__ == "__main__":
    run()
