"""Requests that are easy to get wrong either do what their user means, or change nothing."""

import uuid

import pytest
from harness import target
from open_txns import ok, problem, store, stored


@pytest.mark.parametrize("path", ["/v1/kv/carts/ada/", "/v1/entry?key=carts/ada/"])
def test_the_delete_of_a_folder_is_refused(cluster, path):
    item = ok(cluster[0].send("POST", "/v1/kv/carts/ada/", {"item": "hat"})).json()["key"]
    named = {"Idempotency-Key": str(uuid.uuid4())}
    for node, headers in (cluster[0], {}), (cluster[1], named), (cluster[2], named):
        refusal = problem(node.send("DELETE", path, None, headers), 400, "invalid_argument")
        assert "/v1/delete-range" in refusal["detail"]
    assert list(stored(cluster)) == [item]


def test_a_key_may_end_with_a_slash(cluster):
    store(cluster, **{"site/": "home", "site/about": "us", "empty0": "1"})
    deleted = ok(cluster[0].send("DELETE", "/v1/kv/site/?return_previous=true")).json()
    assert deleted["previous"]["value"] == "home"
    assert list(ok(cluster[0].send("DELETE", "/v1/kv/empty/")).json()) == ["version"]
    assert list(stored(cluster)) == ["empty0", "site/about"]


def test_a_folder_may_have_several_regions(new_cluster):
    cluster = new_cluster(1)
    cluster.split("f/m", "kv")
    store(cluster, **{"f/": "1", "f/z": "2"})
    ok(cluster[0].send("DELETE", "/v1/kv/f/"))
    problem(cluster[0].send("DELETE", "/v1/kv/f/"), 400, "invalid_argument")
    assert list(stored(cluster)) == ["f/z"]


def test_counters_can_be_summed_and_sorted(cluster):
    for key, delta in ("a", 10), ("k", 30), ("z", 20):
        cluster.succeed("POST", "/v1/increment", {"key": key, "delta": delta})
    counters = "/v1/query?columns=_value:int64"
    assert cluster[0].get(f"{counters}&aggregates=sum._value") == {"sum__value": 60}
    assert cluster[1].get(f"{counters}&order_by=_value.desc&limit=1&select=_key") == {"_key": "k"}
    refusal = problem(cluster[2].send("GET", "/v1/query?columns=n:int64"), 422, "type_mismatch")
    assert "_value" in refusal["detail"]


def test_the_short_links_of_the_root_lead_to_the_keys_of_its_examples(cluster):
    node, links = cluster[0], cluster[0].get("/")["links"]
    ok(node.send("PUT", "/v1/kv/greeting", "hello"))
    assert ok(node.send("GET", links["value"].format(key="greeting"))).body == b"hello"
    assert node.get(links["count"] + "g")["count"] == 1
    raw = node.send("GET", links["raw_value"].format(key="greeting"))
    assert "/v1/kv" in problem(raw, 404, "key_not_found")["detail"]


@pytest.mark.parametrize("space", ["/v1", "/v1/raw"])
def test_a_form_is_never_stored(cluster, space):
    form = {"Content-Type": "multipart/form-data; boundary=b"}
    refusal = cluster[0].send("PUT", f"{space}/kv/photo", "--b\r\n\r\n1\r\n--b--", form)
    assert "-T FILE" in problem(refusal, 415, "unsupported_media_type")["detail"]
    assert cluster[0].send("GET", target(f"{space}/entry", key="photo")).status == 404


@pytest.mark.parametrize("name", ["If-Match", "If-None-Match"])
def test_a_change_never_ignores_its_condition(cluster, name):
    quota = {"space": "kv", "prefix": "shop/", "bytes": 1}
    problem(cluster[0].send("PUT", "/v1/quotas/shop", quota, {name: "*"}), 400, "invalid_argument")
    assert ok(cluster[0].send("GET", "/v1/quotas", None, {name: "*"})).json()["quotas"] == []
