"""The largest commits in one phase, for the tests and for the benchmark of turns."""

import json
from concurrent.futures import ThreadPoolExecutor
from random import Random

from declared import EMAIL, declare
from open_txns import Txn, ok, put

ROWS = 10_000
WAIT = "timeout_ms=300000"


def keys(client, width, salt=0):
    """They are unsorted, differ only at their ends, and lie between those of other clients."""
    numbers = Random(client).sample(range(ROWS), ROWS)
    return [f"{number:05}/{client:02}/{salt}".rjust(width, "k") for number in numbers]


def send_commit(node, writes, headers=None):
    body = {"read_version": node.get("/v1/version")["version"], "ops": writes}
    return node.send("POST", f"/v1/commit?{WAIT}", body, headers or {})


def long_keys(cluster, node, client):
    return send_commit(node, [put(key) for key in keys(client, 300)])


def expiring_rows(cluster, node, client):
    value = json.dumps({"email": "x" * 60})
    puts = [put(key, value) | {"ttl_seconds": 600} for key in keys(client, 50)]
    return send_commit(node, puts, {"Idempotency-Key": f"{client}"})


def all_lists(cluster, node, client):
    locked, compared, read = (keys(client, 140, salt)[: ROWS // 2] for salt in range(3))
    txn = Txn(cluster, *map(put, locked), node=node)
    body = {
        "read_version": node.get("/v1/version")["version"],
        "compare": [{"key": key, "exists": False} for key in compared],
        "read_keys": [{"key": key} for key in read],
    }
    return txn.commit(body, timeout_ms=300_000)


def run(cluster, commit, clients):
    """Region 1, the keys and the clients each have their own store. Returns that of the clients."""
    cluster.configure(balance=False)
    cluster.split("l", "kv")
    first, leader, gateway = cluster.serving()
    if commit is expiring_rows:
        declare(first, EMAIL | {"prefix": "k"})
    cluster.transfer_leader("1", first.id)
    cluster.transfer_leader(cluster.region_of("k", "kv")["region_id"], leader.id)
    # The index of changes is written only while somebody watches.
    first.send("GET", "/v1/changes?prefix=k&wait_seconds=0")
    with ThreadPoolExecutor(clients) as pool:
        for response in pool.map(
            lambda client: commit(cluster, gateway, client), range(clients)
        ):
            ok(response)
    return gateway
