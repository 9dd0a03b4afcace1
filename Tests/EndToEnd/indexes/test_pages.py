"""How a gateway joins the steps of a query: pages through an index, many groups, many clients."""

import base64
import json
from concurrent.futures import ThreadPoolExecutor

import declared
import pytest
from harness import SMALL, Cluster, send

ORIGIN = "https://app.example"
N = {"name": "n", "type": "int64"}


@pytest.fixture(scope="module")
def regions(tmp_path_factory):
    """One store. `users/` has 100 rows in 20 regions, and `n` has each value twice."""
    options = [*SMALL, "--enable-failpoints", "--allow-origin", ORIGIN]
    with Cluster(1, tokens=True, options=options, folder=tmp_path_factory.mktemp("one")) as cluster:
        for border in ["posts/b", *(f"users/{number:02}" for number in range(5, 100, 5))]:
            cluster.split(border, "kv")
        store(cluster, {f"users/{number:02}": {"n": number % 50} for number in range(100)})
        yield cluster


def store(cluster, rows):
    puts = [{"op": "put", "key": key, "value": json.dumps(row)} for key, row in rows.items()]
    for start in range(0, len(puts), 1000):
        cluster.succeed("POST", "/v1/txn", {"then": puts[start : start + 1000]})


def declare(cluster, name):
    declared.declare(cluster[0], {"prefix": f"{name}/", "columns": [N]}, name)


def query(cluster, **fields):
    body = {"prefix": "users/", "columns": [N], **fields}
    return cluster.succeed("POST", "/v1/query?timeout_ms=60000", body)


def where(op, value):
    return [{"column": "n", "op": op, "value": str(value)}]


def test_a_lookup_has_one_page_that_names_its_index(regions):
    declare(regions, "users")
    columns = [N, {"name": "optional", "type": "text"}]
    page = query(regions, columns=columns, select=["_key", "optional"], where=where("eq", 12))
    assert [row["_key"] for row in page["rows"]] == ["users/12", "users/62"]
    assert (page["scanned"], page["index"]) == (2, "users")
    assert not page.keys() & {"next_cursor", "missing_columns"}
    path = "/v1/query?prefix=users/&columns=n:int64&where=n.eq.12"
    stream = regions[0].send("GET", path, headers={"Origin": ORIGIN})
    assert stream.headers["martlet-index"] == "users"
    assert "martlet-index" in stream.headers["access-control-expose-headers"]
    scan = regions[0].send("GET", path + "&index=none")
    assert scan.text == stream.text and "martlet-index" not in scan.headers


@pytest.mark.parametrize("limit", [1, 7, 100])
def test_later_pages_use_the_index_too(regions, limit):
    declare(regions, "users")
    numbers, cursor = [], None
    for _ in range(100):
        page = query(regions, where=where("lt", 12), index="users", limit=limit, cursor=cursor)
        assert len(page["rows"]) <= limit and page["index"] == "users"
        numbers += [row["n"] for row in page["rows"]]
        if not (cursor := page.get("next_cursor")):
            break
    assert numbers == [*range(12)] * 2


def test_an_index_disappears_and_appears_between_sorted_pages(regions):
    declare(regions, "users")
    body = {"order_by": [{"column": "n"}], "select": ["_key"], "limit": 35, "paged": True}
    pages = [query(regions, **body, index="users")]
    declared.remove(regions[0], "users")
    pages.append(query(regions, **body, cursor=pages[0]["next_cursor"]))
    declare(regions, "users")
    pages.append(query(regions, **body, cursor=pages[1]["next_cursor"], index="users"))
    assert [page.get("index") for page in pages] == ["users", None, "users"]
    keys = [row["_key"] for page in pages for row in page["rows"]]
    assert keys == [f"users/{n + half:02}" for n in range(50) for half in (0, 50)]


def test_a_wide_cursor_does_not_lead_a_tenant_through_the_entries_of_others(regions):
    for key in ("a", "%FFa", "%FFb"):
        regions.succeed("PUT", f"/v1/kv/shared/{key}", {"n": 1})
    declare(regions, "shared")
    own = {"space": "kv", "prefix_base64": base64.b64encode(b"shared/\xff").decode(), "read": True}
    secret = regions.succeed("PUT", "/v1/tokens/tenant", {"rights": [own]})["secret"]
    body = {"prefix": "shared/", "columns": [N], "where": where("gt", 0), "index": "shared"}
    body["cursor"] = query(regions, **body, limit=2)["next_cursor"]
    assert query(regions, **body)["index"] == "shared"
    problem = send(regions[0].url, "POST", "/v1/query", body, secret=secret).json()
    assert (problem["code"], problem["index"]) == ("index_unusable", "shared")
    page = send(regions[0].url, "POST", "/v1/query", body | {"index": None}, secret=secret).json()
    assert page["rows"] == [{"n": 1}] and "index" not in page


def test_the_ten_largest_of_20000_groups_lead_in_no_region(regions):
    rows = {f"posts/a{n}": {"n": n, "likes": 2 if n < 10 else 3} for n in range(20_000)}
    rows |= {f"posts/b{n}": {"n": n, "likes": 2 if n >= 0 else 3} for n in range(-20, 10)}
    store(regions, rows)
    body = {"prefix": "posts/", "columns": [N, {"name": "likes", "type": "int64"}], "limit": 10}
    body |= {"group_by": ["n"], "order_by": [{"column": "a", "descending": True}]}
    # With six sums, the groups exceed the memory of a query, and are read in four shares.
    for names, passes in (("a", 1), ("abcdef", 4)):
        sums = [{"op": "sum", "column": "likes", "name": name} for name in names]
        page = query(regions, **body, aggregates=sums)
        assert page["rows"] == [{"n": n, **dict.fromkeys(names, 4)} for n in range(10)]
        assert page["scanned"] == passes * len(rows)


def test_sorted_queries_wait_for_a_place(regions):
    node = regions[0]
    body = {"prefix": "users/0", "columns": [N], "order_by": [{"column": "n"}], "limit": 1}

    def sort(timeout):
        return node.send("POST", f"/v1/query?timeout_ms={timeout}", body)

    def have_arrived():
        return json.dumps(node.get("/v1/requests?limit=100")).count("/v1/query") == 64

    with ThreadPoolExecutor(64) as pool:
        node.succeed("PUT", "/v1/debug/failpoints/read.end", {"actions": "pause"})
        try:
            responses = pool.map(sort, [60_000] * 64)
            regions.until(have_arrived, "64 queries")
            assert sort(50).code == "deadline_exceeded"
        finally:
            node.succeed("DELETE", "/v1/debug/failpoints/read.end")
        assert [response.json()["rows"] for response in responses] == [[{"n": 0}]] * 64
