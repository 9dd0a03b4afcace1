"""The largest commits in one phase stall no event loop, alone or together."""

import contextlib

import pytest
from bulk_commits import ROWS, WAIT, all_lists, expiring_rows, keys, long_keys, run
from harness import Client, encode, until
from harness.busy import require_bounded_steps
from open_txns import ok, put

pytestmark = pytest.mark.long

JSON = {"Content-Type": "application/json"}
UNSYNCED = "martlet_store_unsynced_bytes"


@pytest.mark.parametrize("clients", [1, 12])
@pytest.mark.parametrize("commit", [long_keys, expiring_rows, all_lists])
def test_the_largest_bulk_commits(new_cluster, commit, clients):
    cluster = new_cluster(3, options=[])
    gateway = run(cluster, commit, clients)
    rows = ROWS // 2 if commit is all_lists else ROWS
    assert gateway.get("/v1/count?prefix=k")["count"] == clients * rows
    assert gateway.metric("martlet_txn_two_phase_total") < clients
    require_bounded_steps(*cluster.serving())


@pytest.mark.parametrize("is_blind", [True, False])
def test_a_crowd_of_large_transactions_waits_for_the_disk(start, is_blind):
    """Each of them, and then a bulk commit, is compared with all earlier ones."""
    node, clients = start("--enable-failpoints"), 200
    compare = [] if is_blind else [{"key": "shared", "exists": False}]
    bodies = [
        ("/v1/txn", {"compare": compare, "then": list(map(put, keys(client, 0)[:999]))})
        for client in range(clients)
    ]
    version = node.get("/v1/version")["version"]
    bodies.append(("/v1/commit", {"read_version": version, "ops": list(map(put, keys(0, 0, 1)))}))
    ok(node.send("PUT", "/v1/debug/failpoints/log.sync", {"actions": "pause"}))
    with contextlib.ExitStack() as closing:
        links = [closing.enter_context(Client(node.url)).connection for _ in bodies]
        for link, (path, body) in zip(links, bodies, strict=True):
            before = node.metric(UNSYNCED)
            link.request("POST", f"{path}?{WAIT}", encode(body), JSON)
            until(lambda least=before: node.metric(UNSYNCED) > least, "the write is decided")
        ok(node.send("DELETE", "/v1/debug/failpoints/log.sync"))
        assert {link.getresponse().status for link in links} == {200}
    require_bounded_steps(node)
