"""Measures a backup and a restore on three nodes, beside etcd's snapshot and restore.

    make bench PARTS=backup

The keys are versioned and have values of 100 bytes. A restore includes the start of its cluster.
"""

import contextlib
import functools
import os
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import results
from backups import encoded, put
from harness import SMALL, Client, Cluster, free_port, require, until
from results import ROWS

VALUE = b"v" * 100
LOADERS = 8
# etcd's limit of operations in a transaction.
ETCD_OPERATIONS = 128


def load(count, size, write):
    def some(start):
        write({b"key%09d" % number: VALUE for number in range(start, min(start + size, count))})

    with ThreadPoolExecutor(LOADERS) as pool:
        list(pool.map(some, range(0, count, size)))


@contextlib.contextmanager
def martlet(folder, backup=None):
    with Cluster(3, replicas=3, options=[*SMALL, "--cores", "1"], folder=folder) as cluster:
        if backup:
            cluster.command("restore", backup)
        yield cluster
        require(cluster[0].get("/v1/count")["count"] == ROWS, "keys are missing")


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


def measure_backups(folder):
    """Leaves one file of each system in the folder."""
    with martlet(folder / "nodes") as cluster, etcd(folder / "members") as members:

        def write(values):
            puts = [{"key": encoded(key), "value": encoded(value)} for key, value in values.items()]
            with Client(members[0].url) as client:
                client.succeed("POST", "/v3/kv/txn", {"success": [{"requestPut": p} for p in puts]})

        load(ROWS, 1000, lambda values: put(cluster[0], "kv", values))
        load(ROWS, ETCD_OPERATIONS, write)
        save = ["--endpoints", members[0].url, "snapshot", "save", folder / "snapshot"]
        ways = {
            "Martlet": lambda: cluster.command("backup", folder / "backup"),
            "etcd": lambda: etcdctl(*save),
        }
        return results.compare(
            f"backup of {ROWS:,} keys, ms",
            lambda work: 1000 * results.repeat(lambda: results.timed(work)),
            ways,
        )


def restore(system, file):
    with tempfile.TemporaryDirectory(dir=file.parent) as folder:
        start = time.monotonic()
        with system(Path(folder), file):
            return 1000 * (time.monotonic() - start)


def main():
    with tempfile.TemporaryDirectory(dir=results.FOLDER) as name:
        folder = Path(name)
        rows = [measure_backups(folder)]
        ways = {
            "Martlet": functools.partial(restore, martlet, folder / "backup"),
            "etcd": functools.partial(restore, etcd, folder / "snapshot"),
        }
        rows.append(results.compare(f"restore of {ROWS:,} keys, ms", results.repeat, ways))
    caption = "A restore includes the start of a new cluster."
    results.save("backup", ["three nodes", *ways, "ratio"], rows, caption)


if __name__ == "__main__":
    main()
