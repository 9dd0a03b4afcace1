"""A transaction that reserves a range gets its turn beside the writers of that range."""

from open_txns import Txn, background, change_leader, holders, lock, ok, problem, put, stored

#: It spans all three regions.
RANGE = {"start": "b", "end": "y"}


def test_new_keys_wait_also_after_a_transfer_and_other_keys_do_not(cluster):
    txn = Txn(cluster, reserve=[RANGE])
    assert txn.scan(**RANGE) == {}
    ok(cluster[0].send("PUT", "/v1/kv/z", "free"))
    write = txn.blocks(cluster[0].send, "PUT", "/v1/kv/k", "late")
    change_leader(cluster, "k")
    problem(Txn(cluster).put("l", wait=0), 409, "lock_timeout")
    ok(txn.put("c", "own"))
    version = ok(txn.commit()).json()["version"]
    assert int(ok(write.result()).json()["version"]) > int(version)
    assert stored(cluster) == {"c": "own", "k": "late", "z": "free"}


def test_it_begins_after_an_older_holder_which_may_lock_further_keys(cluster):
    holder = Txn(cluster, put("k"))
    begun = background(Txn, cluster, reserve=[RANGE])
    cluster.until(lambda: len(holders(cluster)) == 2, "the reservation", pause=0.01)
    ok(holder.put("c"))
    assert not begun.done()
    ok(holder.commit())
    assert begun.result().scan(**RANGE) == {"c": "1", "k": "1"}
    ok(begun.result().rollback())


def test_a_request_that_fails_leaves_no_reservation(cluster):
    holder = Txn(cluster, lock("k"))
    for ranges, status, code in ((1, 409, "lock_timeout"), (17, 400, "invalid_argument")):
        body = {"reserve": [RANGE] * ranges}
        problem(cluster[0].send("POST", "/v1/txns?wait_seconds=0", body), status, code)
    assert list(holders(cluster)) == [holder.id]


def test_its_owner_and_a_writer_behind_it_do_not_wait_for_each_other_forever(cluster):
    txn, other = Txn(cluster, reserve=[RANGE]), Txn(cluster, put("z"))
    write = txn.blocks(other.put, "k")
    own = background(txn.lock, "z")
    ok(write.result())
    ok(other.commit())
    assert ok(own.result()).text == "1"


def test_a_region_without_room_says_so(start):
    node = start()
    limit = node.get("/v1/limits")["region_reserved_ranges"]

    def reserve(number, seconds):
        body = {"reserve": [{"prefix": f"{number}/"}], "ttl_seconds": 600}
        return node.send("POST", f"/v1/txns?wait_seconds={seconds}", body)

    first, *_ = [ok(reserve(number, 60)).json()["txn_id"] for number in range(limit)]
    assert problem(reserve(limit, 0), 429, "overloaded")["limit"] == limit
    wrong = problem(node.send("POST", f"/v1/txns/{first}/abort"), 400, "invalid_argument")
    assert "/rollback" in wrong["detail"]
    ok(node.send("POST", f"/v1/txns/{first}/rollback"))
    ok(reserve(limit, 60))
