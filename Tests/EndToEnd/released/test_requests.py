"""Requests and values of programs that were written for version 0.2.0."""


def test_a_time_without_a_zone_may_end_in_z(node):
    for key, time in enumerate(["03:04:05Z", "03:04:05.000", "03:04:05+00:00"]):
        node.succeed("PUT", f"/v1/kv/t/{key}", {"at": f"2026-01-02T{time}"})
    query = "/v1/query?columns=at:timestamp_ntz&aggregates=count&where=at.eq.2026-01-02T03:04:05Z"
    assert node.get(f"{query}&end=t/2") == {"count": 2}
    assert node.send("GET", query).code == "type_mismatch"


def test_a_name_with_too_many_dots_for_a_path_is_a_member(node):
    row = {".".join("1" * 20): 5}
    node.succeed("PUT", "/v1/kv/t", row)
    assert node.get(f"/v1/query?columns={next(iter(row))}:int64") == row
    column = {"name": "n", "path": next(iter(row)), "type": "int64"}
    assert "16 parts" in node.send("POST", "/v1/query", {"columns": [column]}).json()["detail"]


def test_any_x_idempotency_key_but_an_empty_one_protects_a_write(node):
    def increment(name):
        headers = {"X-Idempotency-Key": name}
        return int(node.succeed("POST", "/v1/increment", {"key": "n"}, headers)["value"])

    names = ["order 17", "order 18", '"open', "x" * 1000]
    assert [increment(name) for name in names * 2] == [1, 2, 3, 4] * 2
    assert [increment(name) for name in ["", '""'] * 2] == [5, 6, 7, 8]


def test_x_idempotency_key_is_ignored_where_no_outcome_can_be_recorded(node):
    headers = {"X-Idempotency-Key": "session"}
    batch = {"ops": [{"op": "increment", "key": key} for key in "ab"]}
    for count in 1, 2:
        results = node.succeed("POST", "/v1/batch", batch, headers)["results"]
        assert [result["value"] for result in results] == ["1", str(count)]
        page = node.succeed("POST", "/v1/query", {"select": ["_key"], "limit": count}, headers)
        assert len(page["rows"]) == count
        assert node.succeed("POST", "/v1/increment", {"key": "c"}, headers)["value"] == "1"
