"""Keys that the nodes make."""

import re
import uuid
from urllib.parse import urljoin

import pytest
from open_txns import Txn, ok, problem, put, stored


def insert(prefix, value="1"):
    return {"op": "insert", "prefix": prefix, "value": value}


def test_keys_ascend_on_all_nodes(cluster):
    keys = [ok(cluster[n % 3].send("POST", "/v1/kv/k/", str(n))).json()["key"] for n in range(12)]
    assert all(re.fullmatch(r"k/\d{20}", key) for key in keys)
    assert list(stored(cluster).items()) == [(key, str(n)) for n, key in enumerate(keys)]


@pytest.mark.parametrize("path", ["/v1/kv/k/", "/v1/kv/k/a:b%2F"])
def test_the_location_leads_to_the_value(cluster, path):
    made = cluster[0].send("POST", f"{path}?ttl_seconds=600", "text")
    read = cluster[0].send("GET", urljoin(path, made.headers["Location"]))
    assert (made.status, read.text, read.headers["ETag"]) == (201, "text", made.headers["ETag"])
    assert "Martlet-Expires-At" in read.headers


@pytest.mark.parametrize("count", [6, pytest.param(9_999, marks=pytest.mark.long)])
@pytest.mark.parametrize(("path", "name"), [("/v1/batch", "ops"), ("/v1/txn", "then")])
def test_keys_ascend_within_a_request(cluster, path, name, count):
    ops = [insert(f"{'zak'[n % 3]}/") for n in range(count)] + [{"op": "count"}]
    *results, counted = cluster.succeed("POST", path, {name: ops})["results"]
    numbers = [each["key"][2:] for each in results]
    assert (numbers, counted["count"]) == (sorted(set(numbers)), count)


@pytest.mark.parametrize("other", ["k0", "z"])
def test_a_repetition_makes_no_second_key(cluster, other):
    name, ops = {"Idempotency-Key": str(uuid.uuid4())}, [put(other), insert("k/")]
    assert len({ok(n.send("POST", "/v1/txn", {"then": ops}, name)).body for n in cluster}) == 1
    reordered = cluster[0].send("POST", "/v1/txn", {"then": ops[::-1]}, name)
    problem(reordered, 422, "idempotency_key_reused")
    assert len({ok(n.send("POST", "/v1/kv/a/", "1", name)).body for n in cluster}) == 1
    assert len(stored(cluster)) == 3


def test_an_insert_waits_for_locks_with_its_transaction(cluster):
    txn = Txn(cluster, put("z"))
    waiter = txn.blocks(cluster[0].send, "POST", "/v1/txn", {"then": [insert("a/"), put("z", 2)]})
    ok(txn.commit())
    key = ok(waiter.result()).json()["results"][0]["key"]
    assert stored(cluster) == {key: "1", "z": "2"}


def test_refusals(cluster):
    send = cluster[0].send
    for path in ("/v1/kv/state?ID=7", "/v1/kv/", "/v1/raw/kv/k/"):
        response = send("POST", path, "1")
        assert response.status == 405 and "POST" not in response.headers["Allow"]
    problem(send("POST", f"/v1/kv/{'k' * 4076}/", "1"), 400, "key_too_large")
    problem(send("POST", "/v1/kv/k/", "1", {"If-Match": "*"}), 400, "invalid_argument")
    problem(send("POST", "/v1/kv/k/", "1", {"Origin": "http://a.test"}), 403, "origin_forbidden")
    problem(send("POST", "/v1/batch", {"ops": [insert("k")]}), 400, "invalid_argument")
    ops = {"ops": [insert("k/")]}
    problem(send("POST", "/v1/txns", ops), 400, "invalid_argument")
    problem(send("POST", "/v1/commit", {**ops, "read_version": "1"}), 400, "invalid_argument")
    assert not stored(cluster)
