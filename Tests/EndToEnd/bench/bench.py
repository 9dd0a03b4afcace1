# One node beside its alternatives, in alternating rounds and at the same durability.
#
#   make bench PARTS=node
#   ROUNDS=1 ONLY=get-h1,scan python3 bench.py    selected rows, latency or memory
#
# Run it in this folder, with PYTHONPATH=.. for the harness.
#
# A server that is not installed is left out and named. Absolute figures vary with the machine's
# load: compare only those of one run.
import contextlib
import os
import platform
import re
import subprocess
import sys
import tempfile

import load
import peers
import results
import spaces

ROUNDS = int(os.environ.get("ROUNDS", "5"))
SECONDS = int(os.environ.get("SECONDS", "2"))
ONLY = [name for name in os.environ.get("ONLY", "").split(",") if name]
PORT = int(os.environ.get("BENCH_PORT", "27100"))
MEMORY_KEYS = int(os.environ.get("MEMORY_KEYS", "1000000"))
MEMORY_SECONDS = int(os.environ.get("MEMORY_SECONDS", 2 * ROUNDS * SECONDS))
FOLDER = os.path.join(peers.ROOT, ".build", "bench")
KV, RAW, ETCD, WEBDIS, NGHTTPD = "`/v1/kv`", "`/v1/raw`", "etcd", "Redis + Webdis", "nghttpd"


class Row:
    """A row of a table: the measurement, and the servers that can take part."""

    def __init__(self, name, title, measure, servers):
        self.name = name
        self.title = title
        self.measure = measure
        self.servers = servers
        self.figures = {server: [] for server in servers}

    def cells(self, columns):
        rates = [results.median(self.figures.get(server)) for server in columns]
        return [self.title, *rates, results.ratio(self.figures[KV], self.figures[ETCD])]


def over_h1(kind):
    return lambda server: load.wrk(server, server.requests[kind], SECONDS)


def over_h2(kind):
    return lambda server: load.h2load(server, server.h2[kind], SECONDS)


def rows():
    stores = [KV, RAW, ETCD]
    return [
        Row("get-h1", "GET", over_h1("get"), [*stores, WEBDIS]),
        Row("put-h1", "PUT", over_h1("put"), [*stores, WEBDIS]),
        Row("compare", "transaction, one key", over_h1("compare"), [KV, ETCD]),
        Row("transfer", "transaction, two keys", over_h1("transfer"), [KV, ETCD]),
        Row("scan", "page of 1,000 entries, 8 connections",
            lambda server: load.wrk(server, server.requests["scan"], SECONDS, connections=8),
            stores),
        Row("get-h2", "GET, HTTP/2", over_h2("get"), [*stores, NGHTTPD]),
        Row("put-h2", "PUT, HTTP/2", over_h2("put"), stores),
    ]


def measure_rounds(table, servers):
    for round_number in range(ROUNDS):
        for row in table:
            present = [name for name in row.servers if name in servers]
            # Rotates the order, so that each server runs first equally often.
            turn = round_number % max(1, len(present))
            for name in present[turn:] + present[:turn]:
                figure = row.measure(servers[name])
                row.figures[name].append(figure)
                say(f"round {round_number + 1}/{ROUNDS}  {row.name:12} {name:14}"
                    f" {figure['rate']:10.0f}/s" + (
                        f"  p99 {figure['p99']:.2f} ms" if "p99" in figure else ""))


def measure_rates(name, table, servers, columns):
    table = [row for row in table if not ONLY or row.name in ONLY]
    measure_rounds(table, servers)
    if table:
        results.save(name, ["requests/s", *columns, f"{KV} ÷ etcd"],
                     [row.cells(columns) for row in table])
    return {row.name: row for row in table}


def measure_latency(servers, table):
    """Both servers get half of the rate that etcd has reached."""
    lines = []
    for kind in ("get", "put"):
        row = table.get(f"{kind}-h1")
        if not row or not row.figures[ETCD]:
            continue
        rate, figures = results.median(row.figures[ETCD]) / 2, {RAW: [], ETCD: []}
        for round_number in range(ROUNDS):
            for name, rounds in figures.items():
                lacks_keys = round_number == 0 and kind == "get"
                rounds.append(load.open_loop(servers[name], kind, rate, SECONDS, lacks_keys))
                say(f"round {round_number + 1}/{ROUNDS}  latency of {kind}, {name}: {rounds[-1]}")
        lines.append([kind.upper(), rate, *(
            results.median(each, what) for each in figures.values() for what in ("p50", "p99"))])
    if lines:
        results.save("latency", ["latency, ms", "requests/s", f"{RAW}: p50", "p99", "etcd: p50",
                                 "p99"], lines)


def measure_memory(server):
    lines = [["after the start", server.resident_bytes() >> 20]]
    server.fill(MEMORY_KEYS)
    lines.append([f"with {MEMORY_KEYS:,} raw keys", server.resident_bytes() >> 20])
    step = MEMORY_KEYS // peers.KEYS
    for kind in ("put", "get"):
        request = server.requests[kind]
        wide = peers.Request(
            request.method, lambda i: request.target(i * step), request.body, request.headers)
        load.wrk(server, wide, MEMORY_SECONDS // 2)
    lines.append([f"after {MEMORY_SECONDS} s of PUTs and GETs", server.resident_bytes() >> 20])
    results.save("memory", ["one node", "resident memory, MiB"], lines)


def machine():
    model, memory = "", 0
    with open("/proc/cpuinfo") as file:
        for line in file:
            if line.startswith("model name"):
                model = line.split(":", 1)[1].strip()
    with open("/proc/meminfo") as file:
        memory = int(file.readline().split()[1]) / (1 << 20)
    mounts = {}
    with open("/proc/mounts") as file:
        for line in file:
            _, point, kind = line.split()[:3]
            mounts[point] = kind
    here = max((p for p in mounts if (FOLDER + "/").startswith(p.rstrip("/") + "/")), key=len)
    return (f"{os.cpu_count()} cores ({model}), {memory:.0f} GiB, data on {mounts[here]},"
            f" Linux {platform.release()}")


def versions():
    asked = [
        ("etcd", ["etcd", "--version"]), ("redis", ["redis-server", "--version"]),
        ("nghttp2", ["nghttpd", "--version"]), ("wrk", ["wrk", "-v"])]
    found = []
    for name, command in asked:
        if path := peers.find(command[0]):
            said = subprocess.run([path, *command[1:]], capture_output=True, text=True)
            match = re.search(r"\d+\.\d+[.\d]*", said.stdout + said.stderr)
            found.append(f"{name} {match.group()}" if match else name)
    return ", ".join(found)


def number(value):
    return "" if value is None else f"{value:,.0f}" if value >= 100 else f"{value:,.2f}"


def say(text):
    print(text, file=sys.stderr, flush=True)


def start_servers(stack, kinds):
    """Returns the filled servers by their columns. The stack ends them and removes their data."""
    os.makedirs(FOLDER, exist_ok=True)
    work, servers = stack.enter_context(tempfile.TemporaryDirectory(dir=FOLDER)), {}
    for column, kind in kinds.items():
        server = kind(work, PORT)
        stack.callback(server.kill)
        try:
            if missing := server.missing():
                raise RuntimeError(f"{', '.join(missing)} is not installed")
            server.start()
            server.fill()
        except (OSError, RuntimeError) as error:
            if column == RAW:
                raise
            say(f"{column} is left out: {error}")
            continue
        servers[column] = server
    if ETCD in servers:
        servers[ETCD].requests |= spaces.etcd_transactions()
    return servers | {KV: spaces.Versioned(servers[RAW])}


def run():
    kinds = {RAW: peers.Martlet, ETCD: peers.Etcd, WEBDIS: peers.Webdis, NGHTTPD: peers.Nghttpd}
    with contextlib.ExitStack() as stack:
        servers = start_servers(stack, kinds)
        table = measure_rates("node", rows(), servers, [KV, *kinds])
        if not ONLY or "latency" in ONLY:
            measure_latency(servers, table)
    if not ONLY or "memory" in ONLY:
        with tempfile.TemporaryDirectory(dir=FOLDER) as work, contextlib.ExitStack() as stack:
            server = peers.Martlet(work, PORT)
            stack.callback(server.kill)
            server.start()
            measure_memory(server)


if __name__ == "__main__":
    run()
