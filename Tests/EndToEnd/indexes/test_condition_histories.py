"""The bad histories of writes by a condition, played with failpoints on real nodes.

- W1: Two clients find a room free, and write different keys. Rule: The compared range is in the
  footprint.
- W2: A step of the query ends before the overlapping row, and the comparison holds. Rule: A
  comparison reads to the end or to a match, or it fails as too large.
- W3: An order is paid after it was found, and then deleted. Rule: Finding and writing are one
  decision.
- W4: A patch moves a row forwards in the index, where it is met again. Rule: The search reads only
  the stored state, and `next` is a key.
- W5: A region splits, and each half applies the limit. Or the parent writes keys that the split has
  taken while it read. Rule: The first region ends the operation. The leader refuses the decision if
  a split has cut its piece since, and the gateway sends it again.
- W6: A matching row expires before the commit, and the patch revives it. Rule: The decision notes
  the first expiry of its matches, and is repeated if its timestamp comes later. The revision of a
  prewrite examines only the keys up to the last one that has an intent.
- W7: A response is lost, and the repetition takes another job. Rule: The recorded outcome has the
  count, the entries and `next`.
- W8: An earlier operation of the branch writes into the range, and the search misses that row.
  Rule: The gateway refuses such a request.
- W9: The search runs at the low priority of queries while writers wait for its range. Rule: It is a
  part of the decision, which runs on the usual reader threads.
"""

import contextlib
import http.client
import os
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from datetime import datetime, timezone

import pytest
from declared import Json
from harness import SMALL, Client, Cluster, Response, guarantee, until
from matching_rows import (
    DELETE,
    LOST,
    NEW,
    NEW_ROWS,
    NUMBER,
    ROWS,
    STATE,
    TAKE,
    WRITES,
    Table,
    failing,
    increment,
    named,
    returning,
    steps,
    where,
)
from open_txns import Txn, background, change_leader, lock, ok, problem, put

#: So many rows are not read on an event loop, where no failpoint could pause the search.
MANY_ROWS = 2000
#: More than the 50,000 versions after which a step of a query ends.
BEYOND_A_STEP = 60_000
ONE_JOB = {"limit": 1, "return_entry": True}


@pytest.fixture(params=["plain", "indexed", "split", "indexed-split"])
def lone(request: pytest.FixtureRequest, new_cluster: Callable[..., Cluster]) -> Table:
    """An empty table on a single node, which stays the leader while its threads pause."""
    cluster = new_cluster(1, options=[*SMALL, "--enable-failpoints"])
    cluster[0].finish_first_searches()
    return Table(cluster, "t/", "indexed" in request.param, "split" in request.param).create()


def begin(table: Table, body: Json) -> "Future[Response]":
    """Returns once the node has the transaction."""

    def running() -> set[str]:
        return {each["request_id"] for each in table.node.get("/v1/requests")["requests"]}

    earlier, future = running(), background(table.send, body)
    until(lambda: future.done() or running() - earlier, "the transaction runs")
    return future


def in_turn(table: Table, first: Json, *others: Json) -> list[Json]:
    """The others arrive when the first transaction is decided, but is not yet in the data."""
    with failing(table.node, "log.sync", "pause") as hits:
        futures = [begin(table, first)]
        until(hits, "the first transaction is in the log")
        futures += [begin(table, body) for body in others]
    return [ok(each.result()).json() for each in futures]


@contextlib.contextmanager
def after_the_search(table: Table, op: Json) -> Iterator["Future[Response]"]:
    """The block runs when a thread has searched for the rows, and has not reported them."""
    with failing(table.node, "read.end", "pause") as hits:
        future = begin(table, {"then": [op]})
        until(hits, "the end of the search")
        yield future


def test_w1_of_two_clients_only_one_finds_the_room_free(lone: Table) -> None:
    bookings = [
        {"compare": [lone.lacks()], "then": [lone.put(number, {"state": "new"})]}
        for number in (5, 15, 25)
    ]
    winners = [each["succeeded"] for each in in_turn(lone, *bookings)]
    guarantee(winners.count(True) == len(lone.rows()) == 1, f"the bookings ended as {winners}")


def test_w1_a_comparison_waits_for_a_plain_write_into_its_range(lone: Table) -> None:
    plain = {"then": [lone.put(25, {"state": "new"})]}
    booking = {"compare": [lone.lacks()], "then": [lone.put(5, {"state": "new"})]}
    written, booked = in_turn(lone, plain, booking)
    is_earlier = int(booked["version"]) < int(written["version"])
    guarantee(not booked["succeeded"] or is_earlier, "the comparison has missed a write")


def test_w2_a_comparison_reads_beyond_one_step_of_a_query(new_cluster) -> None:
    table = Table(new_cluster(1))
    table.fill(BEYOND_A_STEP)
    assert table.holds(table.lacks(LOST))
    table.write(table.put(BEYOND_A_STEP, {"state": "lost"}))
    page = table.node.succeed("POST", "/v1/query", {"prefix": table.prefix, "limit": 1} | LOST)
    assert not page["rows"], "One step has reached the row, so the table must be larger."
    guarantee(not table.holds(table.lacks(LOST)), "the comparison has missed the last row")
    assert table.run(table.over(increment("seen"), LOST)) == {"ok": True, "count": 1}

    # Deleted rows use up a step too.
    rest = {"start": table.prefix, "end": table.key(BEYOND_A_STEP)}
    table.node.succeed("POST", "/v1/delete-range", rest)
    for comparison in table.lacks(LOST), {"prefix": table.prefix, "exists": False}:
        response = table.send({"compare": [comparison]})
        is_safe = response.status == 413 or not ok(response).json()["succeeded"]
        guarantee(is_safe, "the comparison has missed the row behind the deleted ones")


@pytest.mark.parametrize("limit", [{}, {"limit": 10_000}], ids=["whole", "step"])
def test_w3_an_order_that_is_paid_after_the_search_is_not_lost(lone: Table, limit: Json) -> None:
    lone.fill(MANY_ROWS)
    key = lone.key(1000)
    payment = {"then": [{"op": "merge", "key": key, "value_json": {"state": "paid"}}]}
    with after_the_search(lone, lone.between(20, MANY_ROWS, DELETE) | limit) as deletion:
        paid = begin(lone, payment)
    count = ok(deletion.result()).json()["results"][0]["count"]
    is_paid = paid.result().code != "key_not_found" and bool(ok(paid.result()))
    guarantee((key in lone.rows()) == is_paid, "a paid order was deleted")
    assert count == (MANY_ROWS - 20) // 2 - is_paid


def test_w3_a_search_sees_the_writes_that_are_decided_before_it(lone: Table) -> None:
    lone.fill()
    job = {"then": [lone.over(TAKE, **ONE_JOB)]}
    _, *workers = in_turn(lone, {"then": [lone.put(0, {"state": "paid"})]}, job, job)
    workers += in_turn(lone, job, job)
    keys = sorted(each["results"][0]["entries"][0]["key"] for each in workers)
    guarantee(keys == lone.keys([2, 4, 6, 8]), f"the workers have taken {keys}")


def test_w3_a_search_waits_for_an_open_transaction_that_holds_a_row(table: Table) -> None:
    holder = Txn(table.cluster, table.put(14, {"state": "paid"}), table.put(15, {"state": "new"}))
    deletion = holder.blocks(table.run, table.over(DELETE))
    ok(holder.commit())
    assert deletion.result()["count"] == len(NEW_ROWS)
    kept = sorted({*range(1, ROWS, 2), 14} - {15})
    guarantee(list(table.rows()) == table.keys(kept), "a paid order was deleted")


@pytest.mark.parametrize("limit", [None, 1, 7])
def test_w4_a_row_that_moves_forwards_in_the_index_is_met_once(table: Table, limit) -> None:
    op = table.over(increment("n", 3), where(NUMBER, "ge", 4))
    results = steps(table.run, op | {"limit": limit}) if limit else [table.run(op)]
    assert sum(each["count"] for each in results) == ROWS - 4
    numbers = [row["n"] for row in table.rows().values()]
    guarantee(numbers == [*range(4), *range(7, ROWS + 3)], f"the numbers are {numbers}")


def test_w4_the_first_keys_are_taken_whatever_the_order_of_the_index(lone: Table) -> None:
    lone.write(*(lone.put(number, {"n": -number}) for number in range(MANY_ROWS)))
    op = returning(lone.over(increment("n", -7), where(NUMBER, "le", 50 - MANY_ROWS), limit=9))
    keys = [entry["key"] for each in steps(lone.run, op) for entry in each["entries"]]
    guarantee(keys == lone.keys(range(MANY_ROWS - 50, MANY_ROWS)), f"it has changed {keys}")


@pytest.mark.parametrize("is_indexed", [False, True])
def test_w5_a_split_does_not_double_the_limit(cluster: Cluster, is_indexed: bool) -> None:
    table = Table(cluster, is_indexed=is_indexed).create()
    table.fill()
    before, holder = table.rows(), Txn(cluster, lock(table.key(0)))
    results = steps(table.run, table.over(TAKE, limit=4))
    first = holder.blocks(next, results)
    cluster.split(table.key(5), "kv")
    ok(holder.rollback())
    guarantee(first.result()["count"] == 3, f"the first region has not ended {first.result()}")
    table.require_changed(before, TAKE, [0, 2, 4])
    assert sum(each["count"] for each in results) == len(NEW_ROWS) - 3
    table.require_changed(before, TAKE, NEW_ROWS)


@pytest.mark.parametrize("lone", ["plain"], indirect=True)
@pytest.mark.parametrize("limit", [{}, {"limit": 800}], ids=["whole", "step"])
def test_w5_a_split_after_the_search_loses_no_row(lone: Table, limit: Json) -> None:
    lone.fill(MANY_ROWS)
    before, op = lone.rows(), lone.over(TAKE) | limit
    with after_the_search(lone, op) as patch:
        lone.cluster.split(lone.key(1000), "kv")
    (result,) = ok(patch.result()).json()["results"]
    guarantee(result["count"] == (500 if limit else 1000), f"the split has led to {result}")
    lone.node.kill()
    lone.cluster.start(lone.cluster.nodes)
    lone.require_changed(before, TAKE, range(0, 2 * result["count"], 2))


@pytest.mark.parametrize("limit", [{}, {"limit": 10_000}], ids=["whole", "step"])
def test_w6_a_row_that_expires_after_the_search_is_not_revived(lone: Table, limit: Json) -> None:
    lone.fill(MANY_ROWS)
    lone.write(lone.put(1001, {"state": "new"}, ttl_seconds=2))
    text = lone.node.get(f"/v1/entry?key={lone.key(1001)}")["expires_at"]
    expiry = datetime.fromisoformat(text.replace("Z", "+00:00"))
    with after_the_search(lone, lone.between(20, MANY_ROWS, TAKE) | limit) as patch:
        until(lambda: datetime.now(timezone.utc) > expiry, "the expiry")
    outcome = ok(patch.result()).json()
    guarantee(lone.key(1001) not in lone.rows(), "an expired row was revived")
    taken = lone.count(where(STATE, "eq", "taken"), at=outcome["version"])
    guarantee(outcome["results"][0]["count"] == taken, "an expired row was counted")


@pytest.mark.parametrize("op", WRITES.values(), ids=WRITES)
def test_w7_the_repetition_after_a_lost_response_takes_no_other_job(lone: Table, op: Json) -> None:
    lone.fill()
    before, body, name = lone.rows(), {"then": [returning(lone.over(op, limit=1))]}, named()
    # The first response is that to this request.
    actions = {"actions": "1*off->1*return(closed)"}
    lone.node.succeed("PUT", "/v1/debug/failpoints/http.answer", actions)
    with pytest.raises((OSError, http.client.HTTPException)):
        lone.send(body, name)
    lone.node.kill()
    lone.cluster.start(lone.cluster.nodes)
    again = ok(lone.send(body, name))
    (result,) = again.json()["results"]
    assert again.headers["Martlet-Replayed"] == "true"
    assert (result["count"], result["entries"][0]["key"]) == (1, lone.key(0))
    assert lone.key(0) < result["next"]["start"] <= lone.key(2)
    lone.require_changed(before, op, [0])


def test_w7_every_node_and_a_new_leader_repeat_the_first_outcome(table: Table) -> None:
    bodies = [
        {"then": [returning(table.over(TAKE, limit=2))]},
        {"then": [returning(table.over(DELETE, limit=2))]},
        {"then": [table.over(TAKE, LOST, limit=2)]},
        {"then": [table.over(TAKE)]},
        {"compare": [table.lacks()], "then": [table.put(15, {"state": "new"})]},
        {"compare": [table.lacks()], "then": [table.put(25, {"state": "new"})]},
    ]
    requests = [(body, named()) for body in bodies]
    firsts = [ok(table.send(*request)).body for request in requests]
    table.fill()
    table.write(table.put(1, {"state": "lost"}))
    change_leader(table.cluster, table.prefix)
    with table.unchanged():
        for node in table.cluster:
            again = [node.send("POST", "/v1/txn", *request).body for request in requests]
            guarantee(again == firsts, f"{again} instead of {firsts}")
        other = {"then": [table.over(TAKE, LOST)]}
        problem(table.send(other, requests[3][1]), 422, "idempotency_key_reused")


def test_w7_entries_that_cannot_be_recorded_are_not_written(table: Table) -> None:
    """The outcome of an Idempotency-Key has at most 64 KiB."""
    table.write(*(table.put(n, {"state": "new", "text": "x" * 20_000}) for n in NEW_ROWS))
    before, body, name = table.rows(), {"then": [returning(table.over(TAKE, limit=5))]}, named()
    first = table.send(body, name)
    count = 0 if first.status == 413 else ok(first).json()["results"][0]["count"]
    again = table.send(body, name)
    assert again.body == first.body if count else again.status == 413
    table.require_changed(before, TAKE, NEW_ROWS[:count])


def test_w8_no_earlier_write_of_the_branch_may_reach_into_the_range(table: Table) -> None:
    op, key = table.between(5, 25, TAKE), table.key(15)
    with table.unchanged():
        for earlier in [
            table.put(5, {"state": "new"}),
            {"op": "delete", "key": table.key(24)},
            {"op": "merge", "key": key, "value_json": {"state": "new"}},
            {"op": "increment", "key": f"{key}/counter"},
            {"op": "touch", "key": key, "ttl_seconds": 60},
            {"op": "insert", "prefix": f"{key}/", "value_json": {"state": "new"}},
            {"op": "delete_range", "start": table.key(0), "end": table.key(6)},
            {"op": "delete_range", "all": True},
            table.between(24, ROWS, DELETE),
            op,
        ]:
            for branch in ("then", "otherwise"):
                problem(table.send({branch: [earlier, put("a"), op]}), 400, "invalid_argument")
    earlier = [table.put(4, {}), table.put(25, {}), {"op": "get", "key": key}]
    body = {"then": [*earlier, op, table.put(6, {})], "otherwise": [table.put(15, {})]}
    assert ok(table.send(body)).json()["results"][3]["count"] == 10
    assert table.rows()[table.key(6)] == {}


@pytest.mark.skipif(os.nice(0) == 19, reason="no priority is lower")
def test_w9_the_search_of_a_limited_token_has_the_priority_of_transactions(new_cluster) -> None:
    table = Table(new_cluster(1, tokens=True))
    table.fill(MANY_ROWS)
    rights = [{"space": "kv", "prefix": "", "read": True, "write": True}]
    terms = {"rights": rights, "work_per_second": 10**6}
    secret = table.node.succeed("PUT", "/v1/tokens/limited", terms)["secret"]

    def has_lowered_thread() -> bool:
        for thread in os.listdir(f"/proc/{table.node.process.pid}/task"):
            # A thread of the start may end meanwhile.
            with contextlib.suppress(ProcessLookupError):
                if os.getpriority(os.PRIO_PROCESS, int(thread)) > os.nice(0):
                    return True
        return False

    with Client(table.node.url, secret) as client:
        client.succeed("POST", "/v1/txn", {"compare": [table.lacks(LOST)]})
        client.succeed("POST", "/v1/txn", {"compare": [table.lacks(LOST)], "then": [put("a")]})
        client.succeed("POST", "/v1/txn", {"then": [table.over(TAKE, limit=500)]})
        client.succeed("POST", "/v1/batch", {"ops": [table.over(DELETE)]})
        assert not has_lowered_thread()
        # A thread with a low priority begins with its first job.
        client.succeed("POST", "/v1/query", {"prefix": table.prefix} | NEW)
        assert has_lowered_thread()
