"""Writers wait for the shared locks of an extension from before 0.4.0, taken here through HTTP."""

import pytest
from sessions import request

ROW = "t/0000000000000000002"
UPDATES = [
    "UPDATE t SET n = 1 WHERE id = 2",
    "UPDATE t SET n = 1",
    "INSERT INTO t VALUES (2, 2, 0) ON CONFLICT (id) DO UPDATE SET n = 1",
    "SELECT FROM t WHERE id = 2 FOR NO KEY UPDATE",
]
REMOVALS = ["DELETE FROM t", "UPDATE t SET code = -code", "SELECT FROM t WHERE id = 2 FOR UPDATE"]


def lock(key):
    return {"ops": [{"op": "get", "key": key, "lock": True}]}


@pytest.fixture
def share(sql, schema):
    """A function that takes a slot of row 2, after the session has seen no sharers."""
    sql.run("CREATE TABLE t (id int PRIMARY KEY, code int UNIQUE, n int)")
    sql.run("INSERT INTO t VALUES (1, 1, 0), (2, 2, 0), (3, 3, 0)")
    sql.run("UPDATE t SET n = 0")
    begun = request("POST", "/v1/txns", {"ttl_seconds": 600}).json()["txn_id"]

    def take(slot):
        assert request("PUT", f"/v1/kv/{schema}/.shared/t", b"").status < 300
        taken = request("POST", f"/v1/batch?txn={begun}", lock(f"{schema}/{ROW}#{slot}"))
        assert taken.json()["failed"] == 0
        return begun

    yield take
    request("POST", f"/v1/txns/{begun}/rollback")


@pytest.mark.parametrize("slot", ["s0", "k15"])
@pytest.mark.parametrize("statement", [*UPDATES, *REMOVALS, "SELECT FROM t FOR SHARE"])
def test_the_modes_conflict_as_with_local_rows(sql, share, slot, statement):
    sharer = share(slot)
    must_wait = statement in REMOVALS or statement in UPDATES and slot == "s0"
    assert sql.blocks(sql, statement) == must_wait
    assert request("POST", f"/v1/txns/{sharer}/rollback").status == 200
    sql.receive()


def test_a_writer_need_not_wait(sql, share):
    share("s7")
    assert sql.run("SELECT id FROM t ORDER BY id FOR UPDATE SKIP LOCKED") == [("1",), ("3",)]
    assert sql.outcome("SELECT FROM t FOR UPDATE NOWAIT") == "55P03"
    assert sql.outcome(f"SET lock_timeout = '100ms'; {UPDATES[0]}") == "55P03"


def test_a_waiting_writer_lets_the_sharer_update_the_row(sql, schema, share):
    sharer, key = share("s0"), f"{schema}/{ROW}"
    assert sql.blocks(sql, "UPDATE t SET n = n + 1 WHERE id = 2 RETURNING n")
    row = request("GET", f"/v1/kv/{key}?txn={sharer}&lock=true&wait_seconds=0").json()
    assert request("PUT", f"/v1/kv/{key}?txn={sharer}", row | {"n": row["n"] + 10}).status < 300
    assert request("POST", f"/v1/txns/{sharer}/commit").status == 200
    assert sql.receive() == [("11",)]
