"""Measures a backup and a restore on three nodes, beside etcd's snapshot and restore.

    make bench-backup OPTIONS=--quick           20,000 keys
    make bench-backup OPTIONS="--keys 10000000 --without-etcd"    the memory at a larger size

The keys are versioned and have values of 100 bytes. It prints a Markdown table.
"""

import argparse
import contextlib
import itertools
import os
import re
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

from backups import arguments, encoded, put
from harness import MIB, Client, Cluster, free_port, require, until

OPTIONS = ("--cores", "1", "--cache-size", "16MiB")
VALUE = b"v" * 100
LOADERS = 8
# etcd's limit of operations in a transaction.
ETCD_OPERATIONS = 128
PUT_PAUSE_SECONDS = 0.002


def timed(work):
    start = time.perf_counter()
    work()
    return time.perf_counter() - start


def load(count, size, write):
    def some(start):
        write({b"key%09d" % number: VALUE for number in range(start, min(start + size, count))})

    with ThreadPoolExecutor(LOADERS) as pool:
        list(pool.map(some, range(0, count, size)))


def p99_during(work, node, *request):
    """The 99th percentile of one client's puts in ms, while the work runs three times."""
    durations = []
    with ThreadPoolExecutor(1) as pool, Client(node.url) as client:
        running = pool.submit(lambda: [work() for _ in range(3)])
        while not durations or not running.done():
            durations.append(timed(lambda: client.succeed(*request)))
            time.sleep(PUT_PAUSE_SECONDS)
        running.result()
    return sorted(durations)[len(durations) * 99 // 100] * 1000


def resident(pid):
    """The memory of a process without its mapped files, in MiB."""
    found = re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())
    return int(found[1]) * 1024 / MIB if found else 0


def watched(node, *words):
    """Runs a command. Returns its seconds, its peak memory, and what its node has added."""
    before = resident(node.process.pid)
    peaks, ended = [0, before], threading.Event()
    start = time.perf_counter()
    with subprocess.Popen(arguments([node], *words), stdout=subprocess.DEVNULL) as command:

        def watch():
            while not ended.wait(0.02):
                # The command may have ended since the last look.
                with contextlib.suppress(OSError):
                    peaks[0] = max(peaks[0], resident(command.pid))
                peaks[1] = max(peaks[1], resident(node.process.pid))

        watcher = threading.Thread(target=watch)
        watcher.start()
        status = command.wait()
        seconds = time.perf_counter() - start
        ended.set()
        watcher.join()
    require(status == 0, f"{words} ended with status {status}")
    return seconds, peaks[0], peaks[1] - before


def martlet(folder):
    return Cluster(3, replicas=3, options=OPTIONS, folder=folder)


def measure_martlet(folder, count):
    file, rows = folder / "backup.ndjson", {}
    with martlet(folder / "source") as cluster:
        node = cluster.leader()
        load(count, 1000, lambda values: put(node, "kv", values))
        rows["backup, s"], *memory = watched(node, "backup", file)
        rows["backup, MiB of the command"], rows["backup, MiB more on the node"] = memory
        rows["p99 of puts during a backup, ms"] = p99_during(
            lambda: watched(node, "backup", folder / "other"), node, "PUT", "/v1/kv/put", VALUE
        )
    rows["file, MiB"] = file.stat().st_size / MIB
    with martlet(folder / "goal") as cluster:
        rows["restore, s"], *memory = watched(cluster.leader(), "restore", file)
        rows["restore, MiB of the command"] = memory[0]
        rows["restore, MiB more on the node, with the memtables of its writes"] = memory[1]
        for node in cluster.nodes:
            require(node.get("/v1/count")["count"] == count, "keys are missing")
    return rows


def etcdctl(*words):
    command = ["etcdctl", *map(str, words)]
    subprocess.run(command, env=os.environ | {"ETCDCTL_API": "3"}, check=True, capture_output=True)


@contextlib.contextmanager
def etcd(folder, snapshot=None):
    """Yields three members as soon as each of them serves a read."""
    members = [SimpleNamespace(name=f"m{n}", port=free_port(), peer=free_port()) for n in range(3)]
    initial = ",".join(f"{each.name}=http://127.0.0.1:{each.peer}" for each in members)

    def serves(member):
        with Client(member.url) as client, contextlib.suppress(OSError):
            return client.send("POST", "/v3/kv/range", {"key": encoded(b"k")}).status == 200
        return False

    def options(member):
        own = ["--name", member.name, "--data-dir", folder / member.name]
        own += ["--initial-advertise-peer-urls", f"http://127.0.0.1:{member.peer}"]
        return [*own, "--initial-cluster", initial]

    with contextlib.ExitStack() as ends:
        if snapshot:
            with ThreadPoolExecutor(3) as pool:
                words = ["snapshot", "restore", snapshot]
                list(pool.map(lambda member: etcdctl(*words, *options(member)), members))
        for member in members:
            member.url = f"http://127.0.0.1:{member.port}"
            command = ["etcd", *options(member), "--quota-backend-bytes", str(8 << 30)]
            command += ["--listen-client-urls", member.url, "--advertise-client-urls", member.url]
            command += ["--listen-peer-urls", f"http://127.0.0.1:{member.peer}"]
            quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
            ends.callback(ends.enter_context(subprocess.Popen(command, **quiet)).kill)
        until(lambda: all(map(serves, members)), "etcd")
        yield members


def measure_etcd(folder, count):
    file, rows = folder / "snapshot.db", {}
    with etcd(folder / "etcd-source") as members:
        turns = itertools.cycle(members)

        def write(values):
            puts = [{"key": encoded(key), "value": encoded(value)} for key, value in values.items()]
            with Client(next(turns).url) as client:
                client.succeed("POST", "/v3/kv/txn", {"success": [{"requestPut": p} for p in puts]})

        def save(name):
            etcdctl("--endpoints", members[0].url, "snapshot", "save", name)

        rows["loading by transactions, s"] = timed(lambda: load(count, ETCD_OPERATIONS, write))
        rows["backup, s"] = timed(lambda: save(file))
        body = {"key": encoded(b"put"), "value": encoded(VALUE)}
        rows["p99 of puts during a backup, ms"] = p99_during(
            lambda: save(folder / "other.db"), members[0], "POST", "/v3/kv/put", body
        )
    rows["file, MiB"] = file.stat().st_size / MIB
    start = time.perf_counter()
    with etcd(folder / "etcd-goal", file):
        rows["restore, s"] = time.perf_counter() - start
    return rows


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--quick", dest="keys", action="store_const", const=20_000)
    parser.add_argument("--without-etcd", action="store_true")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="martlet-") as folder:
        own = measure_martlet(Path(folder), options.keys)
        other = {} if options.without_etcd else measure_etcd(Path(folder), options.keys)
    print(f"| {options.keys:,} keys, three nodes | Martlet | etcd |\n|---|---:|---:|")
    for name in own | other:
        cells = (f"{rows[name]:.2f}" if name in rows else "" for rows in (own, other))
        print(f"| {name} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
