"""Work that a request causes beside its own reads and writes."""

from harness import Client


def test_past_changes_count_as_work(new_cluster):
    node = new_cluster(1, tokens=True)[0]
    terms = {"rights": [{"space": "kv", "prefix": "", "read": True}], "work_per_second": 5}
    client = Client(node.url, node.succeed("PUT", "/v1/tokens/shop", terms)["secret"])
    since = node.succeed("PUT", "/v1/kv/a", b"1")["version"]
    for part in range(5):
        puts = [{"op": "put", "key": f"rows/{part}/{n}", "value": "1"} for n in range(1000)]
        node.succeed("POST", "/v1/txn", {"then": puts})
    path = f"/v1/changes?prefix=rows/&since={since}"
    client.succeed("GET", path)
    assert node.metric("martlet_token_work_total", "shop") > 1000 / 16
    assert client.send("GET", path).code == "rate_limited"


def test_a_recorded_outcome_counts_as_written(new_cluster):
    node = new_cluster(1, tokens=True)[0]
    node.succeed("PUT", "/v1/kv/a", b"x" * (50 << 10))
    body, once = {"then": [{"op": "get", "key": "a"}]}, {"Idempotency-Key": "once"}
    before = node.metric("martlet_token_work_total")
    node.succeed("POST", "/v1/txn", body, once)
    assert node.metric("martlet_token_work_total") - before > 50
