"""Queues, deadlocks, and clients that leave. A docstring names the report that a test follows."""

import pytest
from harness import patience
from open_txns import IDLE_SECONDS, Txn, background, holders, lock, ok, problem, put, store, stored


def test_waiters_get_the_key_in_the_order_of_their_arrival(cluster):
    """tikv#13298"""

    def append(txn, letter):
        ok(txn.put("k", ok(txn.lock("k")).text + letter))
        return txn.commit()

    holder, waiters = Txn(cluster, put("k", "")), [Txn(cluster) for _ in range(10)]
    commits = [holder.blocks(append, txn, str(n)) for n, txn in enumerate(reversed(waiters))]
    assert waiters[0].listed["waits_for"] == {"txn_id": holder.id, "key": "k"}
    holder.await_listed(first_key="k", key_count=1, store_id=holder.node.id)
    ok(holder.commit())
    assert [commit.result().status for commit in commits] == [200] * 10
    assert stored(cluster) == {"k": "0123456789"}


@pytest.mark.parametrize(
    "ops",
    [[put("k", 2)], [put("a"), put("k", 2)], [{"op": "delete_range", "all": True}, put("k", 2)]],
)
def test_an_ordinary_write_is_not_overtaken_and_holds_up_no_read(cluster, ops):
    """yugabyte-db#23161"""
    holder = Txn(cluster, put("k"))
    write = holder.blocks(cluster[0].send, "POST", "/v1/txn", {"then": ops})
    later = holder.blocks(Txn(cluster).lock, "k")
    assert not stored(cluster)
    ok(holder.commit())
    assert later.result().text == "2"
    ok(write.result())


def test_an_ordinary_write_gives_up_at_its_timeout(cluster):
    holder = Txn(cluster, lock("k"))
    for ops in ([put("k")], [put("a"), put("k")]):
        assert cluster[0].send("POST", "/v1/txn?timeout_ms=500", {"then": ops}).status >= 503
    holder.await_listed(waiter_count=0)
    ok(holder.commit())
    assert not stored(cluster)


def test_without_a_wait_exactly_the_locked_keys_are_skipped(cluster):
    """cockroach#56941 and cockroach#121917"""
    holder, txn = Txn(cluster, lock("b"), put("z")), Txn(cluster)
    assert problem(txn.lock("b", wait=0), 409, "lock_timeout")["key"] == "b"
    problem(txn.put("z", wait=0), 409, "lock_timeout")
    results = ok(txn.batch(*map(lock, "abck"), put("z"), wait=0)).json()["results"]
    assert [each["ok"] for each in results] == [True, False, True, True, False]
    assert results[1]["error"]["code"] == "lock_timeout" and txn.listed["key_count"] == 3
    ok(holder.commit())
    assert ok(txn.batch(lock("b"), lock("z"), wait=0)).json()["failed"] == 0
    ok(txn.commit())


def test_a_step_that_times_out_has_no_effect(cluster):
    Txn(cluster, lock("z"))
    txn = Txn(cluster, put("a"))
    problem(txn.batch(put("a", 2), put("k"), put("z"), wait=1), 409, "lock_timeout")
    assert txn.listed["key_count"] == 1
    ok(txn.commit())
    assert stored(cluster) == {"a": "1"}


def test_a_failed_begin_leaves_no_lock(cluster):
    holder = Txn(cluster, lock("z"))
    response = cluster[0].send("POST", "/v1/txns?wait_seconds=1", {"ops": [put("a"), put("z")]})
    problem(response, 409, "lock_timeout")
    assert list(holders(cluster)) == [holder.id]


@pytest.mark.parametrize("keys", ["ab", "az", "akzbl"])
def test_a_deadlock_has_one_victim_which_learns_the_cycle(cluster, keys):
    def finish(txn, key):
        response = txn.put(key)
        return response if response.code else txn.commit()

    txns = [Txn(cluster, put(key)) for key in keys]
    bystander = txns[0].blocks(finish, Txn(cluster), keys[0])
    waits = list(zip(txns, keys[1:] + keys[0], strict=True))
    ends = [future.result() for future in [background(finish, *wait) for wait in waits]]
    (victim,) = (place for place, end in enumerate(ends) if end.status != 200)
    cycle = [{"txn_id": txn.id, "key": key} for txn, key in waits[victim:] + waits[:victim]]
    assert problem(ends[victim], 409, "txn_deadlock")["chain"] == cycle
    problem(txns[victim].commit(), 409, "txn_deadlock")
    ok(bystander.result())


def test_a_deadlock_behind_parallel_steps_is_found(cluster):
    """yugabyte-db#21736"""
    one, two, three = (Txn(cluster, put(key)) for key in "akz")
    first = three.blocks(one.put, "z")
    crossed = [background(one.put, "k"), one.blocks(two.put, "a")]
    ok(three.commit())
    ok(first.result())
    assert {each.result().code for each in crossed} == {None, "txn_deadlock"}


def test_an_ordinary_transaction_in_a_cycle_still_commits_once(cluster):
    one, two = Txn(cluster, lock("a")), Txn(cluster, lock("z"))
    body = {"then": [{"op": "increment", "key": key} for key in "az"]}
    request = ("POST", "/v1/txn", body, {"Idempotency-Key": one.id})
    write = background(cluster[0].send, *request)
    cluster.until(lambda: len(holders(cluster)) == 3, "the write waits")
    if two.listed["waiter_count"]:
        one, two = two, one
    ok(one.commit())
    two.await_listed(waiter_count=1)
    ok(two.batch(put("a", 5), put("z", 5)))
    ok(two.commit())
    assert ok(write.result()).json() == cluster[1].send(*request).json()
    assert stored(cluster) == {"a": "6", "z": "6"}


def test_a_repeated_step_does_not_wait_for_itself(cluster):
    """yugabyte-db#18394"""
    holder, txn = Txn(cluster, put("k")), Txn(cluster)
    copies = [holder.blocks(txn.lock, "k"), background(txn.lock, "k")]
    ok(holder.commit())
    assert [copy.result().text for copy in copies] == ["1", "1"]


def test_a_rollback_ends_a_waiting_step(cluster):
    holder, txn = Txn(cluster, put("k")), Txn(cluster)
    step = holder.blocks(txn.put, "k")
    ok(txn.rollback())
    problem(step.result(), 409, "txn_ended")
    holder.await_listed(waiter_count=0)


@pytest.mark.parametrize("through", range(3))
def test_a_waiter_that_disconnects_leaves_the_queue(cluster, through):
    holder, txn = Txn(cluster, lock("k")), Txn(cluster, put("a"), node=cluster[0])
    with cluster[through].connect() as client:
        client.connection.request("PUT", f"/v1/kv/k?txn={txn.id}&wait_seconds=300", b"1")
        holder.await_listed(waiter_count=1)
    holder.await_listed(waiter_count=0)
    ok(holder.commit())
    ok(txn.commit())
    assert stored(cluster) == {"a": "1"}


@pytest.mark.parametrize("is_waiting", [False, True])
def test_a_transaction_ends_with_its_connection(cluster, is_waiting):
    body = {"ends_with_connection": True, "ttl_seconds": IDLE_SECONDS, "ops": [put("k")]}
    with cluster[0].connect() as client:
        txn_id = client.succeed("POST", "/v1/txns", body)["txn_id"]
        problem(Txn(cluster).lock("k", wait=0), 409, "lock_timeout")
        if is_waiting:
            holder = Txn(cluster, lock("z"))
            client.connection.request("DELETE", f"/v1/kv/z?txn={txn_id}&wait_seconds=300")
            holder.await_listed(waiter_count=1)
    problem(Txn(cluster).lock("k"), 404, "key_not_found")
    problem(cluster[1].send("POST", f"/v1/txns/{txn_id}/commit"), 410, "txn_expired")


def test_an_idle_transaction_expires_and_others_keep_their_locks(cluster):
    kept, idle = Txn(cluster, put("a"), ttl_seconds=300), Txn(cluster, put("k"), ttl_seconds=3)
    store(cluster, k=2)
    assert problem(idle.commit(), 410, "txn_expired")["retry"] == "new_transaction"
    assert idle.node.metric("martlet_open_txns_ended_total", "expired") > 0
    problem(Txn(cluster).lock("a", wait=0), 409, "lock_timeout")
    assert ok(kept.keepalive()).json()["expires_at"] > kept.begun["expires_at"]


def test_the_command_lists_open_transactions(cluster):
    assert Txn(cluster, lock("k")).id in cluster.command("txn", "list")
    assert "  127.0.0.1\n" in cluster.command("txn", "list", "-o", "table")


def test_the_command_rolls_back_unless_the_transaction_has_committed(cluster):
    left = Txn(cluster, put("k"), ttl_seconds=300)
    for _ in range(2):
        assert cluster.command("txn", "rollback", left.id) == f"rolled back {left.id}\n"
    following = Txn(cluster)
    assert following.lock("k", wait=20).status == 404
    ok(following.commit())
    refusal = cluster.run("txn", "rollback", following.id)
    assert refusal.returncode != 0 and "txn_ended" in refusal.stderr


def unlock(key):
    return {"op": "unlock", "key": key}


def test_an_unlock_passes_the_key_on_and_forgets_its_read(cluster):
    holder, waiter = Txn(cluster, lock("k"), lock("l"), put("z")), Txn(cluster)
    write = holder.blocks(waiter.put, "k", 2)
    results = ok(holder.batch(unlock("a"), unlock("k"), unlock("z"))).json()["results"]
    assert results == [{"ok": True}] * 3
    ok(write.result())
    for kept in "lz":
        problem(waiter.lock(kept, wait=0), 409, "lock_timeout")
    ok(waiter.commit())
    ok(holder.commit())
    assert stored(cluster) == {"k": "2", "z": "1"}


def test_an_unlock_keeps_the_read_of_the_snapshot(cluster):
    txn = Txn(cluster, {"op": "get", "key": "k"})
    ok(txn.batch(lock("k"), unlock("k"), put("z")))
    store(cluster, k=2)
    problem(txn.commit(), 409, "txn_conflict")


def test_a_lock_stays_if_the_step_of_its_unlock_fails_or_reads_it_again(cluster):
    txn, other = Txn(cluster, lock("k")), Txn(cluster, lock("z"))
    problem(txn.batch(unlock("k"), lock("z"), wait=1), 409, "lock_timeout")
    problem(other.lock("k", wait=0), 409, "lock_timeout")
    ok(txn.batch(unlock("k"), lock("k")))
    problem(other.lock("k", wait=0), 409, "lock_timeout")
    assert "?txn=" in cluster[0].send("POST", "/v1/batch", {"ops": [unlock("k")]}).text


@pytest.mark.parametrize("is_step", [False, True])
def test_large_waiters_leave_memory_for_the_holder(cluster, is_step):
    node, value = cluster[0], "x" * (4 << 20)
    holder = Txn(cluster, lock("k"), node=node)
    # Fewer than 18 fit into the node's budget. If one core has borrowed all of it, the others may
    # still use their even shares, and each admits one in any case.
    count = 2 * 18 + int(node.metric("martlet_threads", "loops"))
    txns = [Txn(cluster, node=node) for _ in range(count)]
    queries = [f"txn={txn.id}&wait_seconds=200" if is_step else "timeout_ms=200000" for txn in txns]
    puts = []
    for query in queries:
        puts.append(background(node.send, "PUT", f"/v1/kv/k?{query}", value))
        cluster.until(
            lambda: sum(each.done() for each in puts) + holder.listed["waiter_count"] == len(puts),
            "the put waits or is refused",
        )
        if puts[-1].done():
            break
    assert "wait for locks" in problem(puts[-1].result(), 429, "overloaded")["detail"]
    ok(node.send("PUT", f"/v1/kv/k?txn={holder.id}", value))
    ok(node.send("PUT", f"/v1/kv/free?txn={holder.id}", value))
    for txn in [*txns, holder]:
        ok(txn.rollback())
    assert {each.result().status for each in puts} == {429, 409 if is_step else 200}


def test_a_commit_behind_a_failed_step_writes_nothing(cluster):
    holder, txn = Txn(cluster, lock("k")), Txn(cluster, put("a"))
    step = holder.blocks(txn.put, "k", wait=patience(4))
    assert problem(txn.commit(), 409, "txn_ended")["retry"] == "new_transaction"
    problem(step.result(), 409, "lock_timeout")
    assert not stored(cluster)


def test_a_commit_that_times_out_frees_what_it_has_taken(cluster):
    Txn(cluster, lock("k"))
    txn = Txn(cluster)
    body = {"ops": [{"op": "delete_range", "all": True}]}
    problem(txn.commit(body, wait_seconds=1), 409, "lock_timeout")
    assert ok(Txn(cluster).batch(lock("a"), lock("z"), wait=0)).json()["failed"] == 0


def test_ordinary_writes_do_not_count_as_open_transactions(cluster):
    def count():
        return cluster[0].metric("martlet_open_txns_ended_total", 'result="rolled_back"')

    holder, before = Txn(cluster, lock("k")), count()
    cluster[0].send("POST", "/v1/txn?timeout_ms=500", {"then": [put("a"), put("k")]})
    holder.await_listed(waiter_count=0)
    assert count() == before


def test_a_locked_key_that_expires_is_reported_so(cluster):
    ok(cluster[0].send("PUT", f"/v1/kv/k?ttl_seconds={patience(4)}", "1"))
    txn = Txn(cluster, lock("k"), put("a"))
    cluster.until(lambda: not stored(cluster), "the key has expired")
    assert problem(txn.commit(), 409, "txn_conflict")["conflicts"][0]["change"] == "expire"
