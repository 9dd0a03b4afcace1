"""`write_bytes_per_day` on real nodes. AllowanceTests.swift has the rules with exact costs."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from admin import Admin, await_status, right, send
from declared import declare
from harness import SMALL, Cluster, until
from open_txns import IDLE_SECONDS, ok, problem

ALLOWANCE = 100_000
RIGHTS = (right("kv", "a/{sub}/"), right("kv", "z/{sub}/"), right("raw", "{sub}/"))
INDEX = {"prefix": "a/indexed/", "columns": [{"name": "tags", "type": "json"}]}


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    """Three nodes, of which two do not lead the region of a key."""
    folder = tmp_path_factory.mktemp("allowances")
    with Cluster(3, options=SMALL, folder=folder) as cluster:
        cluster.divide([], ["m"])
        declare(cluster[0], INDEX, "tags")
        yield cluster


@pytest.fixture(scope="module")
def admin(nodes):
    return Admin(nodes[0])


@pytest.fixture
def sign(nodes, admin, issuer, request):
    """A function that returns a JWT, of a subject that no other test has."""
    name = f"{issuer.url}/{request.node.name}"

    def sign(subject, **more):
        return issuer.sign(subject, iss=name, **more)

    rule = issuer.rule(issuer=name, jwks=issuer.jwks())
    admin.create("users", *RIGHTS, jwt=rule, write_bytes_per_day=ALLOWANCE)
    for node in nodes.nodes:
        await_status(node, sign("probe"), "GET /v1/kv/a/probe/x", 404)
    return sign


def document(size):
    return json.dumps({"n": 0, "text": "x" * size})


def merge(key):
    return {"op": "merge", "key": key, "value_json": {"n": 1}}


def refusal(response):
    detail = problem(response, 507, "quota_exceeded")["detail"]
    assert f"write_bytes_per_day: {ALLOWANCE}" in detail
    return detail


def test_s1_s2_concurrent_patches_through_each_node(nodes, admin, sign):
    jwt, body = sign("ann"), {"then": [merge("a/ann/doc"), merge("z/ann/doc")]}
    for key in ("a/ann/doc", "z/ann/doc"):
        admin.send(f"PUT /v1/kv/{key}", document(15_000))
    for node in nodes.nodes:
        with ThreadPoolExecutor(10) as pool:
            sent = [pool.submit(send, node, jwt, "POST /v1/txn", body) for _ in range(10)]
        statuses = [each.result().status for each in sent]
        # Commits that are rolled back may have held the bytes that another one needed.
        statuses += [send(node, jwt, "POST /v1/txn", body).status for _ in range(3)]
        assert sorted(statuses) == [200] * 3 + [507] * 10
        assert "would fit in" in refusal(send(node, jwt, "POST /v1/txn", body))


def test_the_log_names_who_has_used_up_an_allowance(nodes, sign):
    refusal(send(nodes[0], sign("greedy"), "PUT /v1/kv/a/greedy/doc", document(ALLOWANCE)))

    def lines():
        whole = nodes[0].log.read_text().split("\n")[:-1]
        return [line for line in whole if "greedy" in line and "quota_exceeded" in line]

    until(lines, "the refusal is logged")
    assert "users" in lines()[0]


def test_index_entries_count(nodes, sign):
    """The row costs 1.5 KB, and its entries about 14 KB."""
    jwt, row = sign("indexed"), {"tags": [str(number) for number in range(250)]}

    def put(node, folder):
        return [send(node, jwt, f"PUT /v1/kv/{folder}/indexed/{n}", row).status for n in range(9)]

    assert put(nodes[0], "z") == [200] * 9
    statuses = put(nodes[1], "a")
    assert (statuses[0], statuses[-1]) == (200, 507)


@pytest.mark.parametrize("keys", [["a/bob/1"], ["a/bob/1", "z/bob/1"]])
def test_s7_an_open_transaction_pays_once_at_its_commit(nodes, sign, keys):
    jwt, value = sign("bob"), "x" * (60_000 // len(keys))

    def commit():
        begun = send(nodes[0], jwt, "POST /v1/txns", {"ttl_seconds": IDLE_SECONDS})
        txn = ok(begun).json()["txn_id"]
        for key in keys * 3:
            assert send(nodes[1], jwt, f"PUT /v1/kv/{key}?txn={txn}", value).status == 202
        return txn, send(nodes[2], jwt, f"POST /v1/txns/{txn}/commit", {})

    ok(commit()[1])
    txn, refused = commit()
    assert "would fit in" in refusal(refused)
    # The transaction is still open, and commits with less.
    for key in keys:
        assert send(nodes[1], jwt, f"PUT /v1/kv/{key}?txn={txn}", "less").status == 202
    ok(send(nodes[2], jwt, f"POST /v1/txns/{txn}/commit", {}))
    assert send(nodes[1], jwt, f"GET /v1/kv/{keys[-1]}").text == "less"


def test_a_write_that_waits_for_a_lock_pays(nodes, admin, sign):
    jwt, value = sign("cay"), "x" * 30_000
    body = {"then": [{"op": "put", "key": key, "value": value} for key in ("a/cay/1", "z/cay/1")]}
    lock = {"ttl_seconds": IDLE_SECONDS, "ops": [{"op": "put", "key": "z/cay/1", "value": ""}]}
    txn = admin.send("POST /v1/txns", lock).json()["txn_id"]
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(send, nodes[1], jwt, "POST /v1/txn?timeout_ms=60000", body)
        nodes.until(lambda: '"waiter_count":1' in admin.send("GET /v1/locks").text, "it waits")
        admin.send(f"POST /v1/txns/{txn}/commit", {})
    ok(waiting.result())
    refusal(send(nodes[1], jwt, "POST /v1/txn", body))
    ok(send(nodes[1], jwt, "PUT /v1/kv/a/cay/2", value))


def test_s8_the_bucket_belongs_to_the_subject(nodes, admin, sign):
    value = "x" * 60_000
    ok(send(nodes[1], sign("dan"), "PUT /v1/raw/kv/dan/1", value))
    admin.create("other", right("kv", "x/"))
    refusal(send(nodes[1], sign("dan", expires_in=900), "PUT /v1/kv/a/dan/1", value))
    ok(send(nodes[1], sign("eve"), "PUT /v1/kv/a/eve/1", value))
