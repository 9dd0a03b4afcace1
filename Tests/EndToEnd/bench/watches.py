# Compares the watches of three nodes with those of three members of etcd, which is asked over gRPC.
#
#   make bench-watch                         three rounds, about ten minutes
#   make bench-watch OPTIONS=--quick         one short round, a tenth of the keys and regions
#   make bench-watch OPTIONS='latency idle'  selected parts
#
# One program, watch_load.cpp, generates the load for both. Each watch is an HTTP/2 stream, with 100
# on a connection. Values have 100 bytes. Requests go to the leader unless a row says otherwise.
import argparse
import contextlib
import datetime
import json
import os
import re
import shutil
import socket
import statistics
import subprocess
import tempfile
import time

import bench
import cluster
import peers
import splitting

GENERATOR = os.path.join(bench.FOLDER, "watch_load")
# Idle regions sleep after three seconds, and their last entries are applied a little later.
SLEEP_SECONDS = 8
MIB = 1 << 20
CACHE = "martlet_engine_block_cache_bytes"


class Nodes(splitting.Nodes):
    """Nodes whose regions are those of versioned keys."""

    def __init__(self, work, count, *options, shift=0):
        super().__init__(work, count, options)
        self.ports = {node: port + shift for node, port in self.ports.items()}
        self.port = self.ports[1]

    def start(self):
        super().start()
        if len(self.ports) > 1:
            self.port, follower = self.roles(self.ports)
            self.follower = cluster.View(self, follower)

    def send(self, node, method, target, body=None):
        if "?key=" in target:
            target += "&space=kv"
        if body and "key" in body:
            body = body | {"space": "kv"}
        return super().send(node, method, target, body)

    def version(self):
        return int(json.loads(self.call("GET", "/v1/version"))["version"])

    def metric(self, name):
        texts = [peers.Client(port).send("GET", "/metrics")[1] for port in self.ports.values()]
        found = re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", b"".join(texts).decode())
        return sum(map(float, found or [f"there is no metric {name}"]))


class Etcd(cluster.EtcdCluster):
    def __init__(self, work):
        super().__init__(work, bench.PORT)

    def version(self):
        answer = self.call("POST", "/v3/kv/range", json.dumps({"key": peers.b64("x")}).encode())
        return int(json.loads(answer)["header"]["revision"])


@contextlib.contextmanager
def running(kind, *arguments, **more):
    work = tempfile.mkdtemp(dir=bench.FOLDER)
    server = kind(work, *arguments, **more)
    try:
        server.start()
        yield server
    finally:
        server.stop()
        shutil.rmtree(work)


def generate(server, mode, **options):
    options = {"port": server.port, "watch_port": server.port, "depth": 64, **options}
    words = [GENERATOR, server.name, mode, *(f"{name}={value}" for name, value in options.items())]
    return json.loads(subprocess.run(words, stdout=subprocess.PIPE, check=True, timeout=900).stdout)


class Run:
    def __init__(self, is_quick):
        self.rounds, self.seconds = (1, 2) if is_quick else (3, 5)
        self.scale = 10 if is_quick else 1
        self.keys = 1_000_000 // self.scale

    def compare(self, title, servers, measure, figure, target):
        """Prints the medians of alternating rounds, and the ratio of each round."""
        rounds = [[measure(server) for server in servers] for _ in range(self.rounds)]
        columns = list(zip(*rounds, strict=True))
        medians = [statistics.median(r[figure] for r in results) for results in columns]
        ratios = ", ".join(f"{ours[figure] / theirs[figure]:.2f}" for ours, theirs in rounds)
        shares = " / ".join(f"{max(r['generator'] for r in rs):.0%}" for rs in columns)
        row(title, *map(bench.number, medians), ratios, target, shares)

    def measure_latency(self, server, **options):
        load = {"prefix": "l/", "rate": 1000, "keys": 10_000, "watches": 1, **options}
        generate(server, "latency", seconds=1, **load)
        return generate(server, "latency", seconds=self.seconds, **load)

    def latency(self):
        title = "from a put to its event, 1,000 puts/s, p99 in ms"
        with running(Nodes, 3) as nodes, running(Etcd) as etcd:
            both = (nodes, etcd)
            self.compare(title, both, self.measure_latency, "p99", "≤ 1")
            self.compare(
                "the same, watch at a follower", both,
                lambda server: self.measure_latency(server, watch_port=server.follower.port),
                "p99", "")
            nodes.divide([f"l/{index:07d}" for index in range(100, 10_000, 100)])
            nodes.await_leaders(100, nodes.ports)
            self.compare("the same, 100 regions", both, self.measure_latency, "p99", "≤ 2")

    def watches(self):
        def each_its_own(server):
            return generate(
                server, "puts", prefix="p/", keys=10_000, watches=10_000, seconds=self.seconds)

        def all_the_same(server):
            return generate(
                server, "fan-out", prefix="f/", watches=1000, count=5000 // self.scale, depth=16)

        with running(Nodes, 3) as nodes, running(Etcd) as etcd:
            both = (nodes, etcd)
            title = "puts/s with 10,000 watches of one prefix each, 64 at a time"
            self.compare(title, both, each_its_own, "rate", "≥ 1.5")
            title = "events/s to 1,000 watches of one prefix"
            self.compare(title, both, all_the_same, "rate", "≥ 1.5")

    def history(self):
        """The changes are transactions of 100 keys: etcd resumes 1,000 revisions at a time."""
        changes = self.keys // 10

        def resume(server):
            since = server.version()
            generate(server, "fill", prefix="h/", count=changes, step=10, depth=4)
            return generate(server, "resume", prefix="h/", watches=1, since=since, count=changes)

        def scan(server):
            return generate(server, "scan", prefix="h/", since=server.version(), count=self.keys)

        with running(Nodes, 3) as nodes, running(Etcd) as etcd:
            both = (nodes, etcd)
            begin_index(nodes)
            for server in both:
                generate(server, "fill", prefix="h/", count=self.keys, step=1, depth=8)
            title = f"resuming {changes:,} changes among {self.keys:,} keys, seconds"
            self.compare(title, both, resume, "seconds", "≤ 1")
            title = f"scan of {self.keys:,} keys, entries/s: a stream, and pages of 10,000"
            self.compare(title, both, scan, "rate", "≥ 5")

    def index(self):
        with running(Nodes, 3) as indexed, running(Nodes, 3, shift=10) as plain:
            begin_index(indexed)
            for depth in (64, 1):
                self.compare(
                    f"puts/s with the index, and without it; {depth} at a time", (indexed, plain),
                    lambda server, depth=depth: generate(
                        server, "puts", prefix="p/", keys=10_000, seconds=self.seconds,
                        depth=depth),
                    "rate", "≥ 0.93")

    def idle(self):
        count = 10_000 // self.scale
        names = {
            "log entries": "martlet_raft_proposal_writes_count",
            "reads of changes": "martlet_watch_reads_total",
            "visits of regions": "martlet_raft_region_visits_total",
        }

        def observe(nodes):
            time.sleep(SLEEP_SECONDS)
            before = [*map(nodes.metric, names.values()), cpu_seconds(nodes)]
            time.sleep(self.seconds)
            after = [*map(nodes.metric, names.values()), cpu_seconds(nodes)]
            return [(b - a) / self.seconds for a, b in zip(before, after, strict=True)]

        with running(Nodes, 3) as nodes:
            begin_index(nodes)
            nodes.divide([f"i/{index:07d}" for index in range(1, count)])
            nodes.await_leaders(count, nodes.ports)
            without = observe(nodes)
            indexes = commit_indexes(nodes)
            with open_stream(nodes, "/v1/watch?prefix=i/"):
                watched = observe(nodes)
                if nodes.metric("martlet_watches_open") != 1:
                    raise RuntimeError("the watch has ended")
            written = len(commit_indexes(nodes) - indexes)
        row(f"regions besides 1 that log an entry for a watch of {count:,}", str(written), "", "",
            "0", "")
        for name, ours, theirs in zip([*names, "CPU seconds"], watched, without, strict=True):
            title = f"{count:,} idle regions with a watch, and without it: {name} per second"
            row(title, f"{ours:.2f}", f"{theirs:.2f}", "", "", "")

    def memory(self):
        """The growth of a node that has restarted, apart from that of its block cache."""
        with running(Nodes, 1, "--cache-size", "16MiB") as node:
            generate(node, "fill", prefix="m/", count=max(self.keys, 500_000), step=1, depth=8)
            node.stop()
            node.start()
            node.call("GET", "/v1/count?prefix=m/")
            cached = node.metric(CACHE)
            before = peak = anonymous_bytes(node)
            with open_stream(node, "/v1/scan?stream=true&prefix=m/") as link:
                # A node without back-pressure would read ahead meanwhile.
                time.sleep(2)
                size, tail = 0, b""
                while piece := link.recv(MIB):
                    size, tail = size + len(piece), (tail + piece[-100:])[-100:]
                    peak = max(peak, anonymous_bytes(node))
            peak -= max(0, node.metric(CACHE) - cached)
            if b'"count":' not in tail:
                raise RuntimeError(f"the scan is incomplete: {tail}")
        title = f"memory of a streamed scan of {size // MIB} MiB, in MiB"
        row(title, f"{(peak - before) / MIB:.1f}", "", "", "≤ 16", "")


def begin_index(nodes):
    """The first watch makes the cluster index its changes."""
    nodes.call("GET", "/v1/changes?key=none&wait_seconds=1")


@contextlib.contextmanager
def open_stream(nodes, target):
    with socket.create_connection(("127.0.0.1", nodes.port), timeout=60) as link:
        link.sendall(f"GET {target} HTTP/1.0\r\n\r\n".encode())
        if b" 200 " not in (head := link.recv(4096))[:20]:
            raise RuntimeError(f"{target}: {head}")
        yield link


def commit_indexes(nodes):
    return {(each["region_id"], each["commit_index"])
            for each in nodes.regions() if each["region_id"] != "1"}


def cpu_seconds(nodes):
    return sum(map(cluster.processor_seconds, nodes.processes))


def anonymous_bytes(node):
    with open(f"/proc/{node.processes[0].pid}/status") as status:
        return int(re.search(r"RssAnon:\s+(\d+)", status.read())[1]) << 10


def row(*cells):
    print("| " + " | ".join(cells) + " |", flush=True)


def main():
    parts = ["latency", "watches", "history", "index", "idle", "memory"]
    parser = argparse.ArgumentParser()
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("parts", nargs="*", help=", ".join(parts))
    options = parser.parse_args()
    if unknown := set(options.parts) - set(parts):
        parser.error(f"there is no part {unknown.pop()}; choose from {', '.join(parts)}")
    os.makedirs(bench.FOLDER, exist_ok=True)
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "watch_load.cpp")
    subprocess.run(["g++", "-std=c++17", "-O2", "-o", GENERATOR, source, "-lnghttp2"], check=True)
    print(f"{datetime.date.today()}, {bench.machine()}; {bench.versions()}; three nodes each.\n")
    row("what", "martlet", "etcd", "ratio of each round", "to reach", "generator's share of a core")
    print("|---|---:|---:|---|---|---|")
    run = Run(options.quick)
    for part in options.parts or parts:
        getattr(run, part)()


if __name__ == "__main__":
    main()
