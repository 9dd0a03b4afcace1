"""`value_json`, `encoding=json`, and values that are read with a type."""

import json

import pytest
from harness import Client
from open_txns import Txn, ok, problem, store

JSON = {"Content-Type": "application/json"}
EXACT = r'{"z":123456789012345678901234567890,"a":[1.10,1E+2,"\u00e9 \"}"],"value_json":null}'
SPACED = EXACT.replace(",", " ,\r\n ")
SPACES = ["/v1", "/v1/raw"]


@pytest.mark.parametrize("space", SPACES)
def test_digits_escapes_and_order_survive(cluster, space):
    send, fields = cluster[0].send, f'"value_json": {SPACED} ,"key":"k","return_previous":true'
    ok(send("PUT", f"{space}/entry", f"{{{fields}}}", JSON))
    assert send("GET", f"{space}/kv/k").text == EXACT
    requests = [
        ("POST", "batch?", f'{{"ops":[{{"op":"put",{fields}}}]}}', JSON),
        ("PUT", "kv/k?return_previous=true&", SPACED),
        ("GET", "entry?key=k&"),
        ("GET", "scan?"),
        ("GET", "scan?", None, {"Accept": "application/x-ndjson"}),
        ("DELETE", "kv/k?return_previous=true&"),
    ]
    for method, path, *rest in requests:
        assert f'"value_json":{EXACT}' in send(method, f"{space}/{path}encoding=json", *rest).text


def test_the_limits_and_mistakes_of_value_json(cluster):
    def put(value):
        return cluster[0].send(
            "PUT", "/v1/entry", f'{{"key":"k","value\\u005fjson":{value}}}', JSON
        )

    for value in ("[" * 512 + "]" * 512, '"text"', "1e999", r'"\ud800"', "false"):
        ok(put(value))
        assert cluster[0].send("GET", "/v1/kv/k").text == value
    for value in ("[" * 513 + "]" * 513, "[" * 100_000, "", "01", '"', "1 2", "[}"):
        problem(put(value), 400, "malformed_json")
    for value in ("null", '1,"value":"1"', '1,"value_json":1'):
        problem(put(value), 400, "invalid_argument")
    # The position of another mistake does not depend on the value before it.
    first, second = (put(f"{value},?").json()["detail"] for value in ("1" * 31, '["a"]'.ljust(31)))
    assert first == second


def test_no_value_forges_an_event_or_breaks_a_parser(cluster):
    texts = ['1},{"key":"x"', "null", "", "1e999", r'"\ud800"', "[" * 33 + "]" * 33, "1\n\nid: 1"]
    long = ["é"] * 30_000
    values = {f"k{n}": text for n, text in enumerate([*texts, "[\n\n1]", json.dumps(long)])}
    expected = [{"value": text} for text in texts] + [{"value_json": v} for v in ([1], long)]
    since = cluster.succeed("GET", "/v1/version")["version"]
    store(cluster, **values)

    def check(entries):
        assert [{k: v for k, v in each.items() if "value" in k} for each in entries] == expected

    def event(query, member):
        with Client(cluster[1].url) as client:
            lines = client.open("GET", f"/v1/watch?prefix=k&encoding=json&{query}")
            events = (json.loads(line[6:]) for line in lines if line.startswith(b"data: "))
            return next(each[member] for each in events if member in each)

    check(event(f"since={since}", "changes"))
    check(event("initial=true", "entries"))
    stream = cluster[0].send("GET", "/v1/scan?stream=true&encoding=json")
    check(map(json.loads, stream.body.splitlines()[:-1]))
    since = cluster.succeed("GET", "/v1/version")["version"]
    cluster.succeed("POST", "/v1/delete-range", {"prefix": "k"})
    polled = cluster.succeed("GET", f"/v1/changes?since={since}&previous=true&encoding=json")
    check(each["previous"] for each in polled["commits"][0]["changes"])


@pytest.mark.parametrize("space", SPACES)
def test_no_value_runs_as_a_page(cluster, space):
    page, path = "<script>alert(1)</script>" * 100, f"{space}/kv/page"
    cluster.succeed("PUT", path, page)
    browser = {"Accept": "text/html", "Accept-Encoding": "gzip"}
    types = {"bytes": "application/octet-stream", "json": "application/json", "text": "text/plain"}
    types |= {"csv": "text/csv"} | {x: f"image/{x}" for x in ("png", "jpeg", "gif", "webp")}
    for name, expected in types.items():
        response = cluster[0].send("GET", f"{path}?type={name}", None, browser)
        assert (response.text, response.headers.get_content_type()) == (page, expected)
        assert response.headers["Content-Security-Policy"] == "sandbox"
        assert response.headers["X-Content-Type-Options"] == "nosniff"
    for name in ("html", "svg", "text/html", ""):
        problem(cluster[0].send("GET", f"{path}?type={name}"), 400, "invalid_argument")


@pytest.mark.parametrize("space", SPACES)
def test_ranges(cluster, space):
    tag = ok(cluster[0].send("PUT", f"{space}/kv/digits", "0123456789")).headers["ETag"]
    whole = (200, None, "0123456789")

    def get(part, headers=(), query="?type=text", method="GET"):
        fields = {"Range": f"bytes={part}", **dict(headers)}
        got = cluster[1].send(method, f"{space}/kv/digits{query}", None, fields)
        if got.status < 300:
            assert got.headers.get_all("Accept-Ranges") == ["bytes" if query else "none"]
        return got.status, got.headers["Content-Range"], got.code or got.text

    assert get("2-4") == get("2-4", {"If-Range": tag}) == (206, "bytes 2-4/10", "234")
    assert get("8-") == get("-2") == get("08-" + "9" * 30) == (206, "bytes 8-9/10", "89")
    assert get("-11") == (206, "bytes 0-9/10", "0123456789")
    assert get("10-") == get("-0") == (416, "bytes */10", "range_not_satisfiable")
    assert get("0-1,3-4") == get("4-2") == get("-") == get("2-4", query="") == whole
    assert get("2-4", {"If-Range": '"1"'}) == get("2-4", {"If-Range": f"W/{tag}"}) == whole
    assert get("2-4", {"If-None-Match": tag}) == (304, None, "")
    assert get("2-4", method="HEAD") == (200, None, "")


def test_an_open_transaction_reads_its_own_json(cluster):
    txn = Txn(cluster, {"op": "put", "key": "k", "value_json": [7]})
    assert txn.step("GET", "/v1/entry", key="k", encoding="json").json()["value_json"] == [7]
    assert txn.step("GET", "/v1/kv/k", None, {"Range": "bytes=1-1"}, type="json").text == "7"
    ok(txn.rollback())
