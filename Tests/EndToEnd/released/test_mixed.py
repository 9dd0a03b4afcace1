"""The options of level 10 in a cluster that is upgraded from the program of level 9, f188d068."""

import json
import os
import time

import pytest
from harness import PROGRAM, Cluster, until
from harness.network import Network
from open_txns import BORDERS, Txn, background, holders, lock, ok, problem, put, stored

EARLIER = os.environ.get("MARTLET_LEVEL_9_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_9_PROGRAM names no program")

NEW_REQUESTS = [
    *(("POST", "/v1/txns", {"ops": [lock(mode, mode)]}) for mode in ("update", "shared", "exists")),
    ("POST", "/v1/txns", {"ops": [lock("b"), {"op": "unlock", "key": "b", "keep": "shared"}]}),
    ("POST", "/v1/txns", {"ops": [put("c") | {"must_be_absent": True}]}),
    ("POST", "/v1/txns", {"ops": [lock("d")], "compare": [{"key": "d", "exists": False}]}),
    ("PUT", "/v1/quotas/shop", {"space": "kv", "prefix": "shop/", "bytes": 1 << 30}),
    ("PUT", "/v1/tokens/shop", {"role": "backup", "work_per_second": 1000}),
    ("PATCH", "/v1/settings", {"leader_zone": "a"}),
    ("PATCH", "/v1/settings", {"async_outcomes": True}),
    *(
        ("GET", f"/v1/{path}?store=3", None)
        for path in ("events", "requests", "slow-requests", "debug/log", "debug/report")
    ),
]


def upgrade(cluster, node):
    node.stop()
    node.program = PROGRAM
    cluster.start([node])
    cluster.wait_until_settled()


def lead_all(cluster, node):
    for region in cluster.regions():
        cluster.transfer_leader(region["region_id"], node.id)


@pytest.fixture
def mixed(tmp_path):
    """Only its last node runs the earlier program."""
    with Cluster(tokens=True, folder=tmp_path) as cluster:
        cluster.program = EARLIER
        cluster.create(3, zones="abc")
        cluster.divide([], BORDERS)
        cluster.configure(balance=False)
        for node in cluster[:2]:
            upgrade(cluster, node)
        yield cluster
        for node in cluster:
            assert not node.metric("martlet_peer_refused_total", "malformed", is_optional=True)


def test_new_options_wait_for_the_last_upgrade(mixed):
    new, other, old = mixed
    for leader in other, old:
        lead_all(mixed, leader)
        for request in NEW_REQUESTS:
            assert new.send(*request).code == "store_outdated", request
        assert new.get("/v1/events")["missing_stores"] == [old.id]
        problems = new.get("/v1/events?level=warning")
        assert problems["missing_stores"] == [old.id]
        assert "notice" not in {each["level"] for each in problems["events"]}
        timed = ok(new.send("PUT", "/v1/kv/a", "1", {"Martlet-Timing": "true"}))
        assert timed.headers["Server-Timing"]
    changes = ("GET", "/v1/backup/changes")
    problem(new.send(*changes), 503, "store_outdated")
    assert not old.metric("martlet_peer_refused_total", "malformed", is_optional=True)
    upgrade(mixed, old)
    for request in [changes, *NEW_REQUESTS]:
        until(lambda request=request: new.send(*request).status < 300, request)


@pytest.mark.parametrize("coordinator", [0, 2])
def test_both_programs_hand_over_the_locks_of_writes(mixed, coordinator):
    """A put takes the mode `update`, and a later delete upgrades it. Level 9 knows neither."""
    new, _, old = mixed
    lead_all(mixed, new)
    txn = Txn(mixed, put("a"), put("k"), lock("z"), node=mixed[coordinator])
    ok(txn.delete("k"))
    waiter = txn.blocks(new.send, "POST", "/v1/increment?timeout_ms=300000", {"key": "a"})
    for leader in old, new, old:
        lead_all(mixed, leader)
        for key in "akz":
            problem(Txn(mixed).lock(key, wait=0), 409, "lock_timeout")
    ok(txn.commit())
    ok(waiter.result())
    assert stored(mixed) == {"a": "2"}


def test_all_regions_read_a_column_after_a_space_alike(mixed):
    new, _, old = mixed
    for key in "akz":
        ok(new.send("PUT", f"/v1/kv/{key}", {"m": 1, "n": 1}))
    lead_all(mixed, new)
    mixed.transfer_leader(mixed.region_of("k", "kv")["region_id"], old.id)

    def column(node):
        rows = ok(node.send("GET", "/v1/query?columns=m:int64,%20n:int64")).text.splitlines()
        return [json.loads(row)[" n"] for row in rows]

    assert [column(node) for node in mixed] == [[None] * 3] * 3
    upgrade(mixed, old)
    until(lambda: column(new) == [1] * 3, "the trimmed name")


@pytest.mark.parametrize(("gateway", "leader"), [(0, 2), (2, 0)])
def test_reservations_take_turns_between_both_programs(mixed, gateway, leader):
    """Only level 10 tells the place in the line."""
    lead_all(mixed, mixed[leader])
    options = {"reserve": [{"prefix": "k"}], "node": mixed[gateway]}
    first = Txn(mixed, **options)
    second = background(Txn, mixed, **options)
    mixed.until(lambda: len(holders(mixed)) == 2, "the second reservation", pause=0.01)
    ok(first.put("k"))
    assert not second.done()
    ok(first.commit())
    assert second.result().scan(prefix="k") == {"k": "1"}


def test_the_earlier_program_reads_the_report_of_stopped_writes(mixed):
    new, other, old = mixed
    lead_all(mixed, other)
    new.stop()
    new.options = [*new.options, "--enable-failpoints"]
    mixed.start([new])
    mixed.wait_until_settled()
    new.succeed("PUT", "/v1/debug/failpoints/data.write", {"actions": "pause"})
    ok(other.send("PUT", "/v1/kv/a", "1"))

    def stopped(node):
        stores = node.get("/v1/stores")["stores"]
        return [store["store_id"] for store in stores if store.get("writes_stopped")]

    until(lambda: stopped(other) == [new.id], "the report")
    assert stopped(old) == []
    ok(new.send("DELETE", "/v1/debug/failpoints/data.write"))
    until(lambda: not stopped(other), "the end of the stop")


@pytest.mark.long
def test_the_leaders_of_distant_stores_come_to_rest(tmp_path):
    with Network(folder=tmp_path, round_trip=0.01) as cluster:
        cluster.program = EARLIER
        cluster.create(3, zones="abc")
        cluster.divide([], "bcdefghi")
        for node in cluster[:2]:
            upgrade(cluster, node)
        cluster.transfer_leader("1", cluster[0].id)
        last, since = None, 0

        def has_rested():
            nonlocal last, since
            leaders = [region.get("leader_store_id") for region in cluster.regions()]
            if leaders != last:
                last, since = leaders, time.monotonic()
            return time.monotonic() - since > 40

        cluster.until(has_rested, "more than a tenure without a move", pause=1, seconds=200)
