"""The largest comparisons and writes by a condition stall no event loop of three nodes."""

from collections.abc import Callable

import pytest
from declared import Json, declare
from harness import MIB, Cluster
from harness.busy import require_bounded_steps
from matching_rows import (
    DELETE,
    NEW,
    NUMBER,
    SEARCHES_MAX,
    STATE,
    TAKE,
    Table,
    increment,
    returning,
    sizes,
    steps,
    where,
)
from open_txns import ok, problem, put

#: The most operations in a list, constants in a condition, and rows in a step.
MOST = 10_000
EVERY = where(NUMBER, "ge", 0)
WAIT = {"timeout_ms": 300_000}


@pytest.fixture
def table(new_cluster: Callable[..., Cluster]) -> Table:
    table = Table(new_cluster(3), is_indexed=True).create()
    # The index of changes is written only while somebody watches.
    table.node.get("/v1/changes?prefix=t/&wait_seconds=0")
    return table


def changed_in_steps(table: Table, op: Json) -> int:
    results = steps(lambda op: table.run(op, **WAIT), op | {"limit": MOST})
    return sum(each["count"] for each in results)


@sizes(MOST, 3 * MOST)
def test_the_largest_steps(table: Table, size: int) -> None:
    table.fill(size, ttl_seconds=3600)
    for op in increment("n"), TAKE, DELETE:
        assert changed_in_steps(table, returning(table.over(op, EVERY))) == size
    require_bounded_steps(*table.cluster)


@sizes(5000, 99_000)
def test_the_largest_writes_without_a_limit(table: Table, size: int) -> None:
    table.fill(size, ttl_seconds=3600)
    # No index has this column, so each row is examined once.
    unseen = where({"name": "absent", "type": "text"}, "is_null")
    for op in TAKE, DELETE:
        # Expiries and index entries count towards a limit too, so the range shrinks until it fits.
        for end in range(size, 0, -size // 10):
            version = table.node.get("/v1/version")["version"]
            response = table.send({"then": [table.between(0, end, op, unseen)]}, **WAIT)
            if response.status != 413:
                break
            assert "limit" in problem(response, 413, "request_too_large")["detail"]
            assert not table.count(where({"name": "_version", "type": "int64"}, "gt", version))
        assert ok(response).json()["results"][0]["count"] == end >= min(size, 3 * MOST)
    require_bounded_steps(*table.cluster)


@sizes(500, MOST)
def test_the_longest_lists_of_conditions(table: Table, size: int) -> None:
    table.fill(2 * size)
    starts = range(0, 2 * size, 2)
    # Each write by a condition is compared with all earlier writes of its branch.
    puts = [put(f"{number}".rjust(300, "u"), "{}") for number in range(size - SEARCHES_MAX)]
    searches = [table.between(n, n + 2, TAKE) for n in starts[:SEARCHES_MAX]]
    results = ok(table.send({"then": puts + searches}, **WAIT)).json()["results"][len(puts) :]
    ops = [table.between(n, n + 2, DELETE, where(STATE, "eq", "paid")) for n in starts]
    results += table.node.succeed("POST", "/v1/batch?timeout_ms=300000", {"ops": ops})["results"]
    assert [each.get("count") for each in results] == [1] * (SEARCHES_MAX + size)
    require_bounded_steps(*table.cluster)


@sizes(2, 40)
def test_the_most_constants(table: Table, size: int) -> None:
    table.fill(MOST)
    listed = {"column": "n", "op": "in", "values": [str(-number) for number in range(MOST)]}
    matching = {"columns": [NUMBER], "where": [listed]}
    compare = [table.between(n + 1, n + 100, {"exists": False}, matching) for n in range(size)]
    body = {"compare": compare, "then": [table.between(0, 100, TAKE, matching)]}
    assert ok(table.send(body, **WAIT)).json()["results"] == [{"ok": True, "count": 1}]
    require_bounded_steps(*table.cluster)


def large_values(table: Table, mebibytes: int) -> int:
    for number in range(mebibytes):
        table.write(table.put(number, {"state": "new", "text": "x" * MIB}))
    return mebibytes


def long_keys(table: Table, mebibytes: int) -> int:
    count = mebibytes * MIB // 4000
    for first in range(0, count, 250):
        keys = table.keys(range(first, min(count, first + 250)))
        table.write(*(put(key.ljust(4000, "k"), '{"state":"new"}') for key in keys))
    return count


def many_index_entries(table: Table, mebibytes: int) -> int:
    """Each row has 250 entries of 400 bytes."""
    tags = {"name": "tags", "type": "json"}
    declare(table.node, {"prefix": table.prefix, "columns": [STATE, tags]}, "tags")
    count = mebibytes * 10
    for key in table.keys(range(count)):
        row = {"state": "new", "tags": list(range(250))}
        table.write({"op": "put", "key": key.ljust(400, "k"), "value_json": row})
    return count


@sizes(2, 24)
@pytest.mark.parametrize("fill", [large_values, long_keys, many_index_entries])
def test_a_step_ends_before_the_limits_of_a_transaction(
    table: Table, fill: Callable[[Table, int], int], size: int
) -> None:
    """A transaction has 16 MiB each for patched values, deleted keys and index entries."""
    count = fill(table, size)
    if size > 16:
        assert table.send({"then": [table.over(TAKE)]}, **WAIT).status == 413
        assert table.count(NEW) == count
    assert changed_in_steps(table, returning(table.over(TAKE))) == count
    taken = where(STATE, "eq", "taken")
    assert changed_in_steps(table, returning(table.over(DELETE, taken))) == count
    require_bounded_steps(*table.cluster)
