"""Patches and comparisons of members: in batches, across regions and in open transactions."""

import json
import uuid

import pytest
from harness import until
from open_txns import Txn, background, ok, problem, put, store, stored

LIKE = [{"op": "increment", "path": "/n", "value": 1}]
FALSE = [*LIKE, {"op": "test", "path": "/n", "value": "never"}]
#: Keys in one region, and in three.
LAYOUTS = [("k1", "k2", "k3"), ("a", "k", "z")]


def patch(key, steps=LIKE, **options):
    return {"op": "patch", "key": key, "value_json": steps, **options}


def named():
    return {"Idempotency-Key": str(uuid.uuid4())}


def test_twenty_concurrent_changes_take_twenty_requests(cluster):
    path = "/v1/kv/k?create=true&return_entry=true&encoding=json"
    futures = [background(cluster[n % 3].send, "PATCH", path, LIKE) for n in range(20)]
    counts = [ok(each.result()).json()["entry"]["value_json"]["n"] for each in futures]
    assert sorted(counts) == list(range(1, 21))


def test_a_patch_has_the_options_of_put_and_keeps_the_expiry(cluster):
    send, path = cluster[0].send, "/v1/kv/k?create=true&return_previous=true&ttl_seconds="
    first = send("PATCH", f"{path}600", {"a": 1}, {"If-None-Match": "*"})
    assert first.status == 201
    unchanged = {"If-Match": first.headers["ETag"]}
    second = ok(cluster[1].send("PATCH", f"{path}9", {"a": None, "b": 2}, unchanged)).json()
    assert second["expires_at"] == second["previous"]["expires_at"] == first.json()["expires_at"]
    assert second["previous"]["value"] == '{"a":1}'
    problem(send("PATCH", "/v1/kv/k", {}, unchanged), 412, "precondition_failed")
    assert stored(cluster) == {"k": '{"b":2}'}


def test_long_numbers_survive_as_names_and_as_values(cluster):
    store(cluster, k='{"99999999999999999999":9223372036854775807,"w":1.10}')
    steps = [{"op": "test", "path": "/w", "value": 1.1}, {**LIKE[0], "path": "/" + "9" * 20}]
    media = {"Content-Type": "Application/JSON-Patch+json; charset=utf-8"}
    ok(cluster[0].send("PATCH", "/v1/kv/k", steps, media))
    assert stored(cluster) == {"k": '{"99999999999999999999":9223372036854775808,"w":1.10}'}


def test_a_refused_patch_changes_nothing(cluster):
    values = {"a": "text", "k": '{"n":1}', "z": f'{{"n":{"9" * 38}}}'}
    store(cluster, **values)
    bomb = [{"op": "add", "path": "/text", "value": "x" * 10_000}]
    bomb += [{"op": "copy", "from": "", "path": f"/{n}"} for n in range(40)]
    refusals = [
        ("b", LIKE, 404, "key_not_found", {"key": "b"}),
        ("a", LIKE, 409, "not_json", {"key": "a"}),
        ("k", FALSE, 409, "patch_failed", {"key": "k", "step": 1}),
        ("z", LIKE, 409, "number_overflow", {"key": "z", "step": 0}),
        ("k", bomb, 413, "patch_too_large", {"key": "k"}),
        ("k", LIKE * 1001, 413, "patch_too_large", {}),
        ("k", [*LIKE, {"op": "add"}], 400, "invalid_argument", {"step": 1}),
        ("k", 7, 400, "invalid_argument", {}),
    ]
    for number, (key, steps, status, code, members) in enumerate(refusals):
        response = cluster[number % 3].send("PATCH", f"/v1/kv/{key}", steps)
        assert members.items() <= problem(response, status, code).items()
    untyped = cluster[0].send("PATCH", "/v1/kv/k", "{}")
    assert untyped.status == 415 and "merge-patch+json" in untyped.headers["Accept-Patch"]
    commit = {"read_version": "1", "ops": [patch("k")]}
    problem(cluster[0].send("POST", "/v1/commit", commit), 400, "invalid_argument")
    assert stored(cluster) == values


def test_the_operations_of_a_batch_fail_by_themselves(cluster):
    merge = {"op": "merge", "key": "a", "value": '{"m": 1.50}'}
    ops = [patch("a", create=True), patch("k"), patch("a", FALSE), merge, patch("z", create=True)]
    results = cluster.succeed("POST", "/v1/batch", {"ops": ops})["results"]
    codes = [each.get("error", {}).get("code") for each in results]
    assert codes == [None, "key_not_found", "patch_failed", None, None]
    assert stored(cluster) == {"a": '{"n":1,"m":1.50}', "z": '{"n":1}'}


@pytest.mark.parametrize("keys", LAYOUTS)
def test_a_failure_counts_only_in_the_chosen_branch(cluster, keys):
    low, middle, high = keys
    values = dict.fromkeys(keys, '{"n":1}')
    store(cluster, **values)

    def run(least, otherwise):
        compare = [{"key": high, "path": "/n", "op": "ge", "value_json": least}]
        then = [patch(middle), patch(low, FALSE)]
        body = {"compare": compare, "then": then, "otherwise": otherwise}
        return cluster[0].send("POST", "/v1/txn", body)

    assert problem(run(1, [patch(high)]), 409, "patch_failed")["key"] == low
    assert not ok(run(2, [])).json()["succeeded"]
    assert stored(cluster) == values
    assert not ok(run(2, [patch(high)])).json()["succeeded"]
    assert stored(cluster) == values | {high: '{"n":2}'}


@pytest.mark.parametrize("keys", LAYOUTS)
def test_a_repetition_gets_the_first_success_or_failure(cluster, keys):
    body = {"then": [patch(key, return_entry=True) for key in keys]}
    early, late = named(), named()
    problem(cluster[0].send("POST", "/v1/txn", body, early), 404, "key_not_found")
    store(cluster, **dict.fromkeys(keys, "{}"))
    again = cluster[1].send("POST", "/v1/txn", body, early)
    assert (again.code, again.headers["Martlet-Replayed"]) == ("key_not_found", "true")
    assert len({ok(node.send("POST", "/v1/txn", body, late)).body for node in cluster}) == 1
    assert stored(cluster) == dict.fromkeys(keys, '{"n":1}')


@pytest.mark.long
@pytest.mark.parametrize("keys", ["ijklm", "abkyz"])
def test_a_short_request_causes_neither_a_huge_commit_nor_endless_work(cluster, keys):
    for key in keys:
        cluster.succeed("PUT", f"/v1/kv/{key}", {"text": "x" * 4_000_000})
    then = [patch(key) for key in keys]
    unpatched = [{"key": key, "path": "/n", "op": "is_null"} for key in keys]
    many = unpatched * 20
    for body in ({"then": then}, {"compare": many}, {"compare": many, "then": [put("n")]}):
        problem(cluster[0].send("POST", "/v1/txn", body), 413, "patch_too_large")
    txn = Txn(cluster)
    problem(txn.batch(*[then[0]] * 5), 413, "patch_too_large")
    ok(txn.rollback())
    for body in ({"compare": unpatched}, {"then": then[:4]}):
        assert cluster.succeed("POST", "/v1/txn", body)["succeeded"]


def test_an_open_transaction_buffers_patches_with_their_expiry(cluster):
    first = cluster.succeed("PATCH", "/v1/kv/k?create=true&ttl_seconds=600", LIKE)
    txn = Txn(cluster, put("a", "{}"), patch("a"))
    assert len(txn.begun["results"]) == 2
    assert txn.step("PATCH", "/v1/kv/k", LIKE).status == 202
    problem(txn.step("PATCH", "/v1/kv/k", LIKE, return_entry="true"), 400, "invalid_argument")
    assert problem(txn.batch(patch("a"), patch("k", FALSE)), 409, "patch_failed")["step"] == 1
    ok(txn.batch(patch("k")))
    assert (txn.get("k").json(), stored(cluster)) == ({"n": 3}, {"k": '{"n":1}'})
    ok(txn.commit({"compare": [{"key": "k", "path": "/n", "op": "eq", "value": "1.0"}]}))
    assert stored(cluster) == {"a": '{"n":1}', "k": '{"n":3}'}
    assert cluster.succeed("GET", "/v1/entry?key=k")["expires_at"] == first["expires_at"]


def test_a_failed_patch_keeps_the_lock_of_what_it_has_seen(cluster):
    txn = Txn(cluster)
    problem(txn.step("PATCH", "/v1/kv/k", LIKE), 404, "key_not_found")
    other = txn.blocks(cluster[0].send, "PATCH", "/v1/kv/k?create=true", LIKE)
    ok(txn.put("k", '{"n":1}'))
    ok(txn.commit())
    ok(other.result())
    assert stored(cluster) == {"k": '{"n":2}'}


def test_the_commit_conflicts_if_a_patched_value_has_expired(cluster):
    def patched_in_time():
        txn = Txn(cluster)
        cluster.succeed("PUT", "/v1/kv/k?ttl_seconds=1", {})
        if txn.batch(patch("k")).code is None:
            return txn
        ok(txn.rollback())
        return None

    txn = until(patched_in_time)
    until(lambda: not stored(cluster), "the expiry")
    problem(txn.commit(), 409, "txn_conflict")
    assert not stored(cluster)


@pytest.mark.parametrize("key", ["a", "z"])
def test_waiting_patches_of_one_key_share_entries(cluster, key):
    def entries():
        return sum(cluster[n].metric("martlet_raft_proposal_writes_count") for n in range(3))

    before = entries()
    ops = [patch(key, create=True, return_entry=True)] * 600
    results = ok(cluster[0].send("POST", "/v1/batch", {"ops": ops})).json()["results"]
    assert [each["entry"]["value"] for each in results] == [f'{{"n":{n + 1}}}' for n in range(600)]
    assert len({each["version"] for each in results}) == 600
    assert entries() - before < 60


def test_a_patch_of_the_wrong_shape_is_refused(cluster):
    send = cluster[0].send
    store(cluster, k='{"n":1}')
    merge = {"Content-Type": "application/merge-patch+json"}
    assert "[ ]" in problem(send("PATCH", "/v1/kv/k", LIKE[0]), 400, "invalid_argument")["detail"]
    problem(send("PATCH", "/v1/kv/k", LIKE, merge), 400, "invalid_argument")
    flawed = [[LIKE[0] | {"path": "n"}], [LIKE[0] | {"value": "1"}], [*LIKE, {"op": "plus"}]]
    for value in (LIKE, '{"n":2}', *flawed):
        body = {"then": [{"op": "merge", "key": "k", "value_json": value}]}
        problem(send("POST", "/v1/txn", body), 400, "invalid_argument")
    assert stored(cluster) == {"k": '{"n":1}'}


@pytest.mark.parametrize("value", [[], [1], "[1]", 7, LIKE[0], LIKE[0] | {"path": "n"}])
def test_a_merge_never_replaces_the_value_or_stores_a_step(cluster, value):
    send, merge = cluster[0].send, {"Content-Type": "application/merge-patch+json"}
    store(cluster, k='{"n":1}')
    body = {"then": [{"op": "merge", "key": "k", "value_json": value}]}
    problem(send("POST", "/v1/txn", body), 400, "invalid_argument")
    named = {} if isinstance(value, dict) else merge
    request = "PATCH", "/v1/kv/k", json.dumps(value), {"Content-Type": "application/json"} | named
    problem(send(*request), 400, "invalid_argument")
    assert stored(cluster) == {"k": '{"n":1}'}


def test_the_type_of_a_merge_patch_sets_members_that_resemble_a_step(cluster):
    merge = {"Content-Type": "application/merge-patch+json"}
    ok(cluster[0].send("PATCH", "/v1/kv/k?create=true", LIKE[0], merge))
    assert json.loads(stored(cluster)["k"]) == LIKE[0]


def test_append_with_the_path_of_add_is_refused(cluster):
    store(cluster, k="{}")
    steps = [{"op": "append", "path": "/tags/-", "value": "a"}]
    refusal = problem(cluster[0].send("PATCH", "/v1/kv/k", steps), 400, "invalid_argument")
    assert "such as /tags" in refusal["detail"]
    assert stored(cluster) == {"k": "{}"}


def test_a_time_to_live_needs_create(cluster):
    send = cluster[0].send
    assert "expires_at" in ok(send("PATCH", "/v1/kv/k?create=true&ttl_seconds=600", {})).json()
    txn = Txn(cluster)
    for request in [
        ("PATCH", "/v1/kv/k?ttl_seconds=9", LIKE),
        ("PATCH", f"/v1/kv/k?ttl_seconds=9&txn={txn.id}", LIKE),
        ("POST", "/v1/batch", {"ops": [patch("k", ttl_seconds=9)]}),
    ]:
        assert "touch" in problem(send(*request), 400, "invalid_argument")["detail"]
    ok(txn.commit())
    assert stored(cluster) == {"k": "{}"}


def test_the_opposite_of_append_removes_only_its_element(cluster):
    store(cluster, k='{"tags":["raft"]}')
    tag = {"path": "/tags", "value": "draft"}
    for node in cluster[0], cluster[1], cluster[2]:
        ok(node.send("PATCH", "/v1/kv/k", [tag | {"op": "append"}] * 2))
        refused = node.send("PATCH", "/v1/kv/k", [tag | {"op": "remove"}])
        assert "remove_elements" in problem(refused, 409, "patch_failed")["detail"]
        ok(node.send("PATCH", "/v1/kv/k", [tag | {"op": "remove_elements"}]))
        assert stored(cluster) == {"k": '{"tags":["raft"]}'}
