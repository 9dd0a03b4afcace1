# Long snapshots and the space of old versions, with real processes and real pauses.
#
#   python3 history.py                        about 50 minutes, of which 45 idle
#   KEYS=100000 PAUSE=60 python3 history.py scan        only one of the two
#   HISTORY=60 SETTLE=300 python3 history.py space
#
# Run it in this folder, with PYTHONPATH=.. for the harness.
#
# 1. One node: a scan of all keys pauses after its first page while every key is overwritten twice.
#    It must continue with exactly the state at its first page.
# 2. Three nodes: every key is overwritten ten times, and later all are deleted. Within
#    SETTLE seconds without a request, the data of each node must shrink to 1.3 times the size of
#    one version, and then to 5 %.
#
# The exit status is 1 if one of these does not hold.
import base64
import hashlib
import os
import shutil
import sys
import tempfile
import time

import bench
import cluster
import peers
from peers import Client

KEYS = int(os.environ.get("KEYS", "1000000"))
OVERWRITTEN_KEYS = int(os.environ.get("OVERWRITTEN_KEYS", str(max(KEYS // 5, 1000))))
PAUSE = float(os.environ.get("PAUSE", "900"))
SETTLE = float(os.environ.get("SETTLE", "900"))
HISTORY = int(os.environ.get("HISTORY", "600"))  # seconds for which the node keeps old versions
BATCH = 1000
PAGE = 10_000
DELETED_AT_ONCE = 10_000
OVERWRITES = 10


def value(index, generation):
    """100 bytes that hardly compress."""
    digest = hashlib.sha512(f"{generation}:{index}".encode()).digest()
    return base64.b64encode(digest + digest[:11]).decode()


def write(client, count, generation):
    for start in range(0, count, BATCH):
        ops = [{"op": "put", "key": peers.key(i), "value": value(i, generation)}
               for i in range(start, min(start + BATCH, count))]
        failed = client.call("POST", "/v1/batch", {"ops": ops})["failed"]
        if failed:
            raise RuntimeError(f"{failed} puts failed")


def pages(client):
    page = client.call("GET", f"/v1/scan?limit={PAGE}")
    yield page
    while cursor := page.get("next_cursor"):
        page = client.call("GET", f"/v1/scan?limit={PAGE}&cursor={cursor}")
        yield page


def check_paused_scan(work):
    server = peers.Martlet(work, bench.PORT)
    try:
        server.start()
        client = Client(server.port)
        write(client, KEYS, 0)
        scan, seen, versions = pages(client), 0, set()
        for number, page in enumerate(scan):
            versions.add(page["version"])
            for entry in page["entries"]:
                if (entry["key"], entry["value"]) != (peers.key(seen), value(seen, 0)):
                    return f"wrong entry after {seen}: {str(entry)[:200]}"
                seen += 1
            if number == 0:
                paused = time.monotonic()
                for generation in (1, 2):
                    write(client, KEYS, generation)
                time.sleep(max(0, PAUSE - (time.monotonic() - paused)))
                client.connection.close()  # the node has closed it after a minute
        if seen != KEYS or len(versions) != 1:
            return f"{seen} of {KEYS} entries, {len(versions)} versions"
        return None
    finally:
        server.stop()


def data_bytes(folder):
    """The size of a node's tables. RocksDB's own files have a fixed size."""
    total = 0
    for base, _, files in os.walk(os.path.join(folder, "db")):
        for file in files:
            if not file.endswith(".sst"):
                continue
            try:
                total += os.stat(os.path.join(base, file)).st_blocks * 512
            except FileNotFoundError:
                pass
    return total


def settle(folders, limit, what):
    """Waits until each folder takes at most `limit` bytes."""
    began = time.monotonic()
    while True:
        sizes = [data_bytes(folder) for folder in folders]
        shown = ", ".join(f"{size / 2**20:.1f}" for size in sizes)
        waited = time.monotonic() - began
        if max(sizes) <= limit:
            print(f"{what}: {shown} MiB after {waited:.0f} s, limit {limit / 2**20:.1f}")
            return None
        if waited > SETTLE:
            return f"{what}: {shown} MiB after {waited:.0f} s, limit {limit / 2**20:.1f}"
        time.sleep(5)


def check_space(work):
    server = cluster.MartletCluster(work, bench.PORT)
    try:
        server.start()
        client = Client(server.port)
        client.call("PATCH", "/v1/settings", {"history_seconds": HISTORY})
        folders = [os.path.join(server.folder, f"n{node}/data") for node in cluster.NODES]
        one = OVERWRITTEN_KEYS * (len(value(0, 0)) + len(peers.key(0)))
        for generation in range(OVERWRITES + 1):
            write(client, OVERWRITTEN_KEYS, generation)
        client.connection.close()
        before = min(data_bytes(folder) for folder in folders)
        if before < 3 * one:
            return f"only {before / 2**20:.1f} MiB of old versions: nothing is tested"
        if fault := settle(folders, 1.3 * one, "after ten overwrites"):
            return fault
        for start in range(0, OVERWRITTEN_KEYS, DELETED_AT_ONCE):
            client.call("POST", "/v1/delete-range", {
                "start": peers.key(start), "end": peers.key(start + DELETED_AT_ONCE)})
        return settle(folders, 0.05 * one, "after the deletion of everything")
    finally:
        server.stop()


def run():
    os.makedirs(bench.FOLDER, exist_ok=True)
    faults = 0
    checks = {"scan": check_paused_scan, "space": check_space}
    for what in sys.argv[1:] or checks:
        work = tempfile.mkdtemp(dir=bench.FOLDER)
        try:
            fault = checks[what](work)
        finally:
            shutil.rmtree(work)
        print(f"{what}: {fault or 'right'}", flush=True)
        faults += fault is not None
    return faults > 0


if __name__ == "__main__":
    sys.exit(run())
