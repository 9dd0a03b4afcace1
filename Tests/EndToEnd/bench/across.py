# Three nodes with one region and with 50, beside etcd.
#
#   make bench PARTS=across
#   make bench PARTS=across ONLY=txn,latency    some of: get, put, txn, latency
#
# The 64 connections are spread over the nodes, and so are the leaders. The last table is not
# published. It counts the work of all nodes per request, which depends less on other programs than
# a rate does.
import contextlib
import glob
import re
import tempfile
from concurrent.futures import ThreadPoolExecutor

import bench
import cluster
import load
import peers
import results
import spaces
import splitting
from peers import KEYS, Client, key

REGIONS = 50
ONE, MANY, ETCD = "one region", f"{REGIONS} regions", "etcd"
CONNECTIONS = (22, 21, 21)
TITLES = {
    "get": "GET",
    "put": "PUT",
    "keyed put": "PUT with `Idempotency-Key`",
    "within": "transaction with two keys",
    "across": "transaction across two regions",
    "keyed across": "transaction across two regions with `Idempotency-Key`",
    "latency": "transaction of one client, ms",
    "keyed latency": "transaction of one client with `Idempotency-Key`, ms",
}
# The requests as the client libraries send them, and their plain forms, which etcd gets.
KEYED = {"keyed put": "put", "keyed across": "across", "keyed latency": "latency"}
# The measurements that take turns. Only with regions does it matter how far apart two keys are.
GROUPS = {
    "get": [("get", ONE), ("get", ETCD)],
    "put": [("put", ONE), ("keyed put", ONE), ("put", MANY), ("put", ETCD)],
    "txn": [("within", ONE), ("within", MANY), ("across", MANY), ("keyed across", MANY),
            ("within", ETCD)],
    "latency": [("latency", ONE), ("latency", MANY), ("keyed latency", MANY), ("latency", ETCD)],
}
METRICS = {
    "log entries": "martlet_raft_proposal_writes_count",
    "writes in them": "martlet_raft_proposal_writes_sum",
    "syncs": "martlet_wal_fsync_duration_seconds_count",
    "applies to RocksDB": "martlet_raft_apply_duration_seconds_count",
    "bytes to peers": 'martlet_peer_transferred_bytes_total{direction="sent"}',
}
CPU = "CPU time, µs"
COUNTS = [CPU, *METRICS, "write calls", "thread switches"]
BUSIEST = "busiest thread, µs"


def request_for(kind, nodes):
    if kind in ("get", "put"):
        return (nodes if nodes.name == ETCD else spaces.Versioned).requests[kind]
    transaction = spaces.etcd_transaction if nodes.name == ETCD else spaces.transaction
    return transaction(spaces.neighbours if kind == "within" else spaces.far_apart)


def metrics(nodes):
    sums = {}
    for port in nodes.ports.values() if nodes.name == "martlet" else ():
        text = Client(port).send("GET", "/metrics")[1].decode()
        for name, value in re.findall(r"^(martlet_.*) (\S+)$", text, re.M):
            sums[name] = sums.get(name, 0) + float(value)
    return sums


def counters(nodes):
    """The sums over all nodes since their start."""
    sums = dict.fromkeys(COUNTS, 0.0)
    for process in nodes.processes:
        sums[CPU] += cluster.processor_seconds(process) * 1e6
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
    def generate(share):
        node = cluster.View(nodes, share[0])
        return load.run_wrk(node, lua, bench.SECONDS, share[1], "--timeout", "10s")

    # The single client uses a node that does not lead region 1, as most clients do.
    shares = [(nodes.follower.port, 1)] if kind == "latency" else zip(
        nodes.ports.values(), CONNECTIONS, strict=True)
    before, threads = counters(nodes), thread_times(nodes)
    with ThreadPoolExecutor(len(CONNECTIONS)) as pool:
        loads = list(pool.map(generate, shares))
    # The second phase of a commit follows its response, and belongs to its cost.
    cluster.wait("the last commits", lambda: not metrics(nodes).get("martlet_txn_locks"))
    after = counters(nodes)
    count = sum(each["count"] for each in loads)
    figure = {"rate": sum(each["rate"] for each in loads), "p50": loads[0]["p50"], "count": count}
    spent = (time - threads.get(path, 0) for path, time in thread_times(nodes).items())
    figure[BUSIEST] = max(spent, default=0) / count
    return figure | {name: (after[name] - before[name]) / count for name in after}


def divide(nodes):
    """Splits the keys evenly, and gives the regions to the nodes in turn."""
    borders = [key(number * KEYS // REGIONS) for number in range(REGIONS)]
    for border in borders[1:]:
        nodes.split(border)
    for number, border in enumerate(borders[:-1]):
        nodes.change(border, "transfer-leader", {"store_id": str(number % len(nodes.ports) + 1)})


def start(stack, name):
    if name == ETCD:
        nodes = stack.enter_context(bench.running(cluster.EtcdCluster))
        nodes.fill()
        return nodes
    nodes = stack.enter_context(bench.running(splitting.Versioned, 100 if name == MANY else 0))
    spaces.fill(nodes)
    if name == MANY:
        divide(nodes)
    return nodes


def report(figures, caption):
    def row(kind, what):
        one, many = figures.get((kind, ONE)), figures.get((kind, MANY))
        plain = KEYED.get(kind, kind)
        etcd = figures.get(("within" if plain == "across" else plain, ETCD))
        return [TITLES[kind], *(results.median(each, what) for each in (one, many, etcd)),
                results.ratio(one, etcd, what), results.ratio(many, etcd, what)]

    titles = [ONE, MANY, ETCD, f"{ONE} ÷ etcd", f"{MANY} ÷ etcd"]
    rates = [row(kind, "rate") for kind in TITLES if "latency" not in kind]
    times = [row(kind, "p50") for kind in TITLES if "latency" in kind]
    results.save("across-rates", ["requests/s", *titles], rates, caption)
    results.save("across-latency", ["median latency", *titles], times)
    results.save("across-counts", ["per request", "cluster", *COUNTS, BUSIEST], [
        [kind, name, *(results.median(each, count) or None for count in [*COUNTS, BUSIEST])]
        for (kind, name), each in figures.items()])


def run():
    if not (groups := bench.some(GROUPS, bench.ONLY or GROUPS)):
        raise SystemExit(f"ONLY takes some of {', '.join(GROUPS)}.")
    names, figures = [ONE, MANY] + ([ETCD] if peers.find("etcd") else []), {}
    with contextlib.ExitStack() as stack:
        clusters = {name: start(stack, name) for name in names}

        def prepare(kind, nodes):
            # The script is written once, so that the generators of a round start together.
            folder = stack.enter_context(tempfile.TemporaryDirectory())
            plain, script = (KEYED[kind], load.NEW_KEYS) if kind in KEYED else (kind, "")
            return nodes, load.write_script(folder, request_for(plain, nodes), script), plain

        for title, group in groups.items():
            subjects = {
                (kind, name): prepare(kind, clusters[name]) for kind, name in group if name in names
            }
            figures |= results.alternate(title, lambda subject: measure(*subject), subjects)
        report(figures, " ".join(
            f"The cluster of {name} had {count} at the end."
            for name, expected in ((ONE, 1), (MANY, REGIONS))
            if (count := len(clusters[name].regions())) != expected))


if __name__ == "__main__":
    run()
