"""With `at=latest`, a cursor continues from its position at the newest version."""

import json
from collections.abc import Callable

import pytest
from declared import Json
from harness import Cluster, Response, target
from matching_rows import NUMBER, ROWS, Table, where
from open_txns import Txn, ok, problem

PAGE = 8
#: Each kind of list, and whether it begins with the last row.
SCANS = {"scan": ({}, False), "reverse scan": ({"reverse": "true"}, True)}
SORTED = {"columns": [NUMBER], "paged": True}
QUERIES = {
    "query": ({"columns": [NUMBER]}, False),
    "condition": (where(NUMBER, "ge", -9), False),
    "sorted": (SORTED | {"order_by": [{"column": "n"}]}, False),
    "descending": (SORTED | {"order_by": [{"column": "n", "descending": True}]}, True),
    "descending keys": (SORTED | {"order_by": [{"column": "_key", "descending": True}]}, True),
}
KINDS = SCANS | QUERIES


def ask(table: Table, kind: str, **fields: object) -> Response:
    common = {"prefix": table.prefix, "limit": PAGE, **KINDS[kind][0], **fields}
    if kind in SCANS:
        return table.node.send("GET", target("/v1/scan", **common))
    return table.node.send("POST", "/v1/query", common | {"select": ["_key", "n"]})


def rows_of(page: Json) -> list[tuple[str, int]]:
    if "rows" in page:
        return [(row["_key"], row["n"]) for row in page["rows"]]
    return [(each["key"], json.loads(each["value"])["n"]) for each in page["entries"]]


def rest(table: Table, kind: str, page: Json) -> list[tuple[str, int]]:
    """The rows of this page and all later ones, whose cursors keep its version."""
    rows, version = [], page["version"]
    for _ in range(ROWS):
        assert page["version"] == version
        rows += rows_of(page)
        if "next_cursor" not in page:
            return rows
        page = ok(ask(table, kind, cursor=page["next_cursor"])).json()
    pytest.fail("The list has no last page.")


def listed(table: Table, kind: str) -> list[tuple[str, int]]:
    return sorted(((key, row["n"]) for key, row in table.rows().items()), reverse=KINDS[kind][1])


@pytest.mark.parametrize("kind", KINDS)
def test_a_cursor_continues_at_the_newest_version(table: Table, kind: str) -> None:
    old, first = listed(table, kind), ok(ask(table, kind)).json()
    cursor, seen = first["next_cursor"], len(rows_of(first))
    # The row at the cursor goes too, and there are new rows at both ends.
    gone = [{"op": "delete", "key": key} for key, _ in (old[1], old[seen - 1], old[seen + 1])]
    added = [{"op": "put", "key": f"{table.prefix}-", "value_json": {"n": -1}}]
    version = table.write(*gone, *added, table.put(ROWS, {"n": ROWS}))
    behind = [row for row in listed(table, kind)[1:] if row not in old[:seen]]

    page = ok(ask(table, kind, cursor=cursor, at="latest")).json()
    assert int(page["version"]) >= int(version)
    table.write({"op": "delete", "key": behind[-1][0]})
    assert rest(table, kind, page) == behind
    assert rest(table, kind, first) == old
    problem(ask(table, kind, cursor=cursor, at=version), 400, "cursor_mismatch")


@pytest.mark.parametrize("kind", KINDS)
def test_without_a_cursor_it_means_the_newest_version(table: Table, kind: str) -> None:
    assert rest(table, kind, ok(ask(table, kind, at="latest")).json()) == listed(table, kind)


def test_the_position_of_a_sorted_list_has_its_ties(table: Table) -> None:
    table.write(*(table.put(number, {"n": number % 2}) for number in range(ROWS)))
    cursor = ok(ask(table, "sorted")).json()["next_cursor"]
    # One row moves behind the cursor, and one before it.
    table.write(table.put(0, {"n": 1}), table.put(1, {"n": 0}))
    page = ok(ask(table, "sorted", cursor=cursor, at="latest")).json()
    numbers = [*range(2 * PAGE, ROWS, 2), 0, *range(3, ROWS, 2)]
    assert [key for key, _ in rest(table, "sorted", page)] == table.keys(numbers)


def test_a_stream_and_a_list_of_folders_continue_too(table: Table) -> None:
    cursor = ok(ask(table, "scan")).json()["next_cursor"]
    table.write(table.put(ROWS, {"n": ROWS}))
    stream = table.node.send("GET", target("/v1/scan", cursor=cursor, at="latest", stream="true"))
    *entries, end = map(json.loads, ok(stream).text.splitlines())
    assert [each["key"] for each in entries] == table.keys(range(PAGE, ROWS + 1))
    assert end["count"] == len(entries)

    def add(*keys: str) -> None:
        table.write(*({"op": "put", "key": f"f/{key}", "value": ""} for key in keys))

    add("a/1", "c/1")
    cursor = table.node.get("/v1/scan?prefix=f/&delimiter=/&limit=1")["next_cursor"]
    add("a/2", "b/1")
    page = table.node.get(target("/v1/scan", cursor=cursor, at="latest", limit=9))
    assert page["common_prefixes"] == [{"prefix": "f/b/"}, {"prefix": "f/c/"}]


def test_a_cursor_still_belongs_to_its_list_and_its_transaction(tables: dict[str, Table]) -> None:
    table = tables["plain"]
    table.fill()
    for kind, other in [("scan", {"prefix": "other/"}), ("sorted", where(NUMBER, "gt", 3))]:
        cursor = ok(ask(table, kind)).json()["next_cursor"]
        assert ask(table, kind, cursor=cursor, at="latest", **other).status == 400
    txn = Txn(table.cluster)
    cursor = ok(txn.step("GET", "/v1/scan", limit=1)).json()["next_cursor"]
    assert txn.send("GET", target("/v1/scan", cursor=cursor, at="latest")).status == 400
    ok(txn.rollback())


def test_the_refusal_of_an_expired_cursor_names_the_way_on(
    new_cluster: Callable[..., Cluster],
) -> None:
    """The history of a cluster begins after the versions of the one that it replaces."""
    lost = Table(new_cluster(1))
    lost.fill()
    cursors = {kind: ok(ask(lost, kind)).json()["next_cursor"] for kind in KINDS}
    table = Table(new_cluster(1))
    table.node.succeed("PUT", "/v1/restore", lost.node.send("GET", "/v1/backup").body)
    for kind, cursor in cursors.items():
        refusal = problem(ask(table, kind, cursor=cursor), 410, "snapshot_expired")
        assert "latest" in refusal["detail"]
        page = ok(ask(table, kind, cursor=cursor, at="latest")).json()
        assert rest(table, kind, page) == listed(table, kind)[PAGE:]
