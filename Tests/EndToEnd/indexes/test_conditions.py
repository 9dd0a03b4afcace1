"""Comparisons of ranges and writes by a condition, in every layout of a table."""

import base64
import json
import operator
import random

import pytest
from declared import UNIQUE, Json, add_users, declare, holders
from harness import Cluster, until
from matching_rows import (
    BORDERS,
    DELETE,
    LOST,
    NEW,
    NEW_ROWS,
    NUMBER,
    ROWS,
    STATE,
    TAKE,
    WRITES,
    Table,
    condition,
    increment,
    returning,
    steps,
    where,
)
from open_txns import ok, problem, put

each_write = pytest.mark.parametrize("op", WRITES.values(), ids=WRITES)
ABSENT = {"exists": False}


def encoded(key: bytes) -> str:
    return base64.b64encode(key).decode()


@pytest.mark.parametrize("number", [0, 15, ROWS - 1])
def test_a_match_in_any_region_chooses_the_other_branch(table: Table, number: int) -> None:
    compare = [{"key": "absent"} | ABSENT, table.lacks(LOST), table.lacks(where(NUMBER, "lt", 0))]
    body = {"compare": compare, "then": [put("z", "then")], "otherwise": [put("z", "otherwise")]}
    assert ok(table.send(body)).json()["succeeded"]
    assert table.node.send("GET", "/v1/kv/z").text == "then"
    table.write(table.put(number, {"state": "lost"}), table.put(5, {"n": -1}))
    outcome = ok(table.send(body)).json()
    assert (outcome["succeeded"], outcome["failed_compare"]) == (False, 1)
    assert table.node.send("GET", "/v1/kv/z").text == "otherwise"
    assert not table.holds(table.lacks(LOST))


def test_a_comparison_without_a_condition_holds_for_an_empty_range(table: Table) -> None:
    table.write(*({"op": "delete", "key": key} for key in table.keys(range(5, 25))))
    first, last = table.key(0), table.key(ROWS - 1)
    for bounds, is_empty in [
        ({"prefix": table.prefix}, False),
        ({"prefix": table.key(10)[:-1]}, True),
        ({"prefix_base64": encoded(last.encode())}, False),
        ({"start": table.key(5), "end": table.key(25)}, True),
        ({"start": table.key(4), "end": table.key(25)}, False),
        ({"start": table.key(5), "end_base64": encoded(table.key(25).encode() + b"\0")}, False),
        ({"end": first}, True),
        ({"end": table.key(1)}, False),
        ({"start": last}, False),
        ({"start_base64": encoded(last.encode() + b"\0")}, True),
    ]:
        assert table.holds(bounds | ABSENT) == is_empty, bounds
    table.node.succeed("PUT", f"/v1/kv/{table.key(15)}", b"no JSON")
    assert not table.holds({"start": table.key(5), "end": table.key(25)} | ABSENT)


def test_expired_rows_match_nothing(table: Table) -> None:
    table.write(table.put(15, {"state": "lost"}, ttl_seconds=1))
    until(lambda: table.key(15) not in table.rows(), "the expiry")
    assert table.holds(table.lacks(LOST), {"prefix": table.key(15)} | ABSENT)
    with table.unchanged():
        assert table.run(table.over(TAKE, LOST)) == {"ok": True, "count": 0}


@each_write
def test_a_write_changes_the_matching_rows_at_one_version(table: Table, op: Json) -> None:
    table.write(*(put(key, '{"state":"new"}') for key in (table.prefix[:-1], "zz")))
    before, since = table.rows(), table.node.get("/v1/version")["version"]
    outcome = ok(table.send({"then": [table.over(op)]})).json()
    assert outcome["results"] == [{"ok": True, "count": len(NEW_ROWS)}]
    table.require_changed(before, op, NEW_ROWS)
    assert table.rows(at=int(outcome["version"]) - 1) == before
    assert table.rows(at=outcome["version"]) == table.rows()
    with table.unchanged():
        assert table.run(table.over(op)) == {"ok": True, "count": 0}

    (commit,) = until(lambda: table.node.get(f"/v1/changes?since={since}")["commits"], "a commit")
    values = {each["key"]: {"kind": "put", "value": each["value"]} for each in table.entries()}
    changes = [{"key": key} | values.get(key, {"kind": "delete"}) for key in table.keys(NEW_ROWS)]
    assert commit == {"version": outcome["version"], "changes": changes}
    undo = table.node.succeed("POST", "/v1/undo", {"prefix": table.prefix, "version": since})
    for _ in BORDERS if table.is_split else ():
        undo = table.node.succeed("POST", "/v1/undo", undo["next"])
    assert table.rows() == before


def drawn_condition(rows: Json) -> tuple[Json, set[str]]:
    """Returns a condition, and the keys of the rows that meet it."""
    if random.random() < 0.3:
        state = random.choice(["new", "paid", "lost"])
        return condition(STATE, "eq", state), {key for key in rows if rows[key]["state"] == state}
    name, bound = random.choice(["eq", "ne", "lt", "le", "gt", "ge"]), random.randrange(ROWS)
    keys = {key for key in rows if getattr(operator, name)(rows[key]["n"], bound)}
    return condition(NUMBER, name, bound), keys


def test_drawn_conditions_and_bounds_agree_with_a_model(table: Table) -> None:
    rows = table.rows()
    for _ in range(60):
        start, end = sorted(random.sample(range(ROWS + 1), 2))
        counts = random.choice([(1, 0), (2, 0), (0, 1), (0, 2), (1, 2)])
        every, some = ([drawn_condition(rows) for _ in range(count)] for count in counts)
        matching = {"columns": [STATE, NUMBER]}
        keys = set(table.keys(range(start, end))).intersection(*(met for _, met in every))
        if every:
            matching["where"] = [each for each, _ in every]
        if some:
            matching["where_any"] = [each for each, _ in some]
            keys &= set().union(*(met for _, met in some))
        assert table.holds(table.between(start, end, ABSENT, matching)) == (not keys), matching
        op = table.between(start, end, increment("n"), matching)
        limit = random.choice([None, 1, 3, 10_000])
        results = steps(table.run, op | {"limit": limit}) if limit else [table.run(op)]
        assert sum(each["count"] for each in results) == len(keys), (op, limit)
        rows |= {key: rows[key] | {"n": rows[key]["n"] + 1} for key in keys}
        assert table.rows() == rows, (op, limit)


def test_a_condition_has_the_paths_and_the_special_columns_of_a_query(table: Table) -> None:
    version = table.write(table.put(12, {"user": {"name": "Ada"}, "tags": ["a", "b"]}))
    for matching in [
        where({"name": "who", "path": "user.name", "type": "text_lower"}, "eq", "ADA"),
        where({"name": "tags", "type": "json"}, "contains", "b"),
        where({"name": "_key", "type": "text"}, "eq", table.key(12)),
        where(STATE, "is_null"),
    ]:
        assert table.count(matching) == 1 and not table.holds(table.lacks(matching))
        outcome = ok(table.send({"then": [table.over(increment("seen"), matching)]})).json()
        assert outcome["results"][0]["count"] == 1, matching
        version = outcome["version"]
    newest = where({"name": "_version", "type": "int64"}, "ge", version)
    results = steps(table.run, returning(table.over(DELETE, newest, limit=9)))
    (entry,) = (entry for result in results for entry in result.get("entries", []))
    assert (entry["key"], json.loads(entry["value"])["seen"]) == (table.key(12), 4)


def test_without_a_limit_a_write_is_a_part_of_its_transaction(table: Table) -> None:
    before = table.rows()
    ops = [table.between(0, 15, TAKE), put("a"), table.between(15, ROWS, TAKE), put("zz")]
    with table.unchanged():
        assert not ok(table.send({"compare": [table.lacks()], "then": ops})).json()["succeeded"]
        absent = {"op": "merge", "key": "zz", "value_json": {}}
        problem(table.send({"then": [table.over(TAKE), absent]}), 404, "key_not_found")
    body = {"compare": [table.lacks()], "then": [table.over(DELETE)], "otherwise": ops}
    outcome = ok(table.send(body)).json()
    assert [each.get("count") for each in outcome["results"]] == [8, None, 7, None]
    table.require_changed(before, TAKE, NEW_ROWS)
    assert table.node.get("/v1/entry?key=zz")["version"] == outcome["version"]


def test_later_operations_see_the_changed_rows(table: Table) -> None:
    reads = [{"op": "count", "prefix": table.prefix}, {"op": "get", "key": table.key(28)}]
    results = ok(table.send({"then": [*reads, table.over(DELETE), *reads]})).json()["results"]
    seen = [each.get("count", each.get("found")) for each in results]
    assert seen == [ROWS, True, len(NEW_ROWS), ROWS - len(NEW_ROWS), False]


@each_write
@pytest.mark.parametrize("limit", [1, 4, 10_000])
def test_steps_change_the_rows_in_the_order_of_keys(table: Table, op: Json, limit: int) -> None:
    before, left = table.rows(), list(NEW_ROWS)
    for result in steps(table.run, table.over(op, limit=limit)):
        assert set(result) <= {"ok", "count", "next"}
        del left[: result["count"]]
        table.require_changed(before, op, set(NEW_ROWS) - set(left))
        if "next" in result:
            assert result["next"]["end"] == f"{table.prefix[:-1]}0"
            assert all(result["next"]["start"] <= key for key in table.keys(left))
    assert not left


@each_write
@pytest.mark.parametrize("encoding", ["auto", "json", "base64"])
def test_the_returned_entries_are_those_of_a_scan(table: Table, op: Json, encoding: str) -> None:
    query = {} if encoding == "auto" else {"encoding": encoding}
    table.write(table.put(12, {"state": "new"}, ttl_seconds=600))
    before = table.entries(**query)
    results = list(steps(lambda op: table.run(op, **query), returning(table.over(op, limit=4))))
    assert all(len(each["entries"]) == each["count"] for each in results)
    scanned = before if op is DELETE else table.entries(**query)
    assert [entry for each in results for entry in each["entries"]] == scanned[::2]


def test_a_step_ends_with_its_region_even_without_a_match(tables: dict[str, Table]) -> None:
    for table in tables["split"], tables["indexed-split"]:
        table.fill()
        results = list(steps(table.run, table.over(TAKE, where(NUMBER, "eq", 25), limit=5)))
        assert [each["count"] for each in results] == [0, 0, 1]
        assert [each["next"]["start"] for each in results[:2]] == table.keys(BORDERS)


def test_rows_that_begin_to_match_behind_next_are_not_seen(table: Table) -> None:
    results = steps(table.run, table.over(TAKE, limit=3))
    assert next(results)["count"] == 3
    table.write(table.put(1, {"state": "new"}), table.put(ROWS - 1, {"state": "new"}))
    assert sum(each["count"] for each in results) == len(NEW_ROWS) - 3 + 1
    assert [key for key, row in table.rows().items() if row["state"] == "new"] == [table.key(1)]


def test_next_names_keys_that_are_no_text_and_ranges_without_an_end(new_cluster) -> None:
    table = Table(new_cluster(1))
    # No key can follow the longest one directly, so `next` cannot just append a byte to it.
    keys = [b"\xfe\x80", b"\xfe\x80\0", b"\xfe" + b"\xff" * 4095, b"\xff", b"\xff" * 4096]
    for bounds, chosen in [
        ({"start": "a"}, keys),
        ({"prefix_base64": encoded(b"\xfe")}, keys[:3]),
        ({"prefix_base64": encoded(b"\xff")}, keys[3:]),
    ]:
        row = {"op": "put", "value_json": {"state": "new"}}
        table.write(*(row | {"key_base64": encoded(key)} for key in keys))
        results = list(steps(table.run, returning(DELETE | bounds | {"matching": NEW, "limit": 1})))
        deleted = [entry["key_base64"] for each in results for entry in each["entries"]]
        assert deleted == list(map(encoded, chosen))
        has_end = keys[-1] not in chosen
        assert set(results[0]["next"]) == {"start_base64", *["end_base64"] * has_end}


@pytest.mark.parametrize("op", [TAKE, WRITES["patch"]], ids=["merge", "patch"])
@pytest.mark.parametrize("limit", [None, 4])
def test_each_row_keeps_its_expiry(table: Table, op: Json, limit: int | None) -> None:
    table.write(*(table.put(n, {"state": "new"}, ttl_seconds=600 + n) for n in (2, 12, 22)))
    before, expiries = table.rows(), [each.get("expires_at") for each in table.entries()]
    if limit:
        list(steps(table.run, table.over(op, limit=limit)))
    else:
        table.run(table.over(op))
    table.require_changed(before, op, NEW_ROWS)
    assert [each.get("expires_at") for each in table.entries()] == expiries


@each_write
def test_a_wrong_type_fails_the_request_unless_it_counts_as_null(table: Table, op: Json) -> None:
    table.write(table.put(25, {"state": 7}))
    before = table.rows()
    last_step = table.between(20, ROWS, op) | {"limit": 100}
    with table.unchanged():
        for body in (
            {"then": [table.over(op)]},
            {"then": [last_step]},
            {"compare": [table.lacks(LOST)], "then": [table.put(1, {})]},
        ):
            assert problem(table.send(body), 422, "type_mismatch")["key"] == table.key(25)
        unchosen = {"compare": [{"key": table.key(0)} | ABSENT], "then": [table.over(op)]}
        assert not ok(table.send(unchosen)).json()["succeeded"]
    assert table.holds(table.lacks(LOST | {"invalid": "null"}))
    assert not table.holds(table.lacks(where(STATE, "is_null") | {"invalid": "null"}))
    assert table.run(table.over(op, NEW | {"invalid": "null"}))["count"] == len(NEW_ROWS)
    table.require_changed(before, op, NEW_ROWS)


def test_a_failed_patch_names_its_key_and_writes_nothing(table: Table) -> None:
    test = {"op": "test", "path": "/state", "value": "new"}
    op = {"op": "patch", "value_json": [*increment("seen")["value_json"], test]}
    table.write(*(table.put(n, {"state": "new", "n": n}) for n in range(25)))
    every = where(NUMBER, "ge", 0)
    with table.unchanged():
        for each in table.over(op, every), table.between(20, ROWS, op, every) | {"limit": 100}:
            refusal = problem(table.send({"then": [each]}), 409, "patch_failed")
            assert (refusal["key"], refusal["step"]) == (table.key(25), 1)


def test_the_operations_of_a_batch_succeed_and_fail_by_themselves(table: Table) -> None:
    table.write(table.put(25, {"state": 7}))
    before = table.rows()
    ops = [
        table.between(0, 4, TAKE),
        table.between(15, ROWS, TAKE),
        returning(table.between(4, 10, TAKE)) | {"limit": 2},
        table.between(9, 21, TAKE),
        put("zz"),
    ]
    batch = table.node.succeed("POST", "/v1/batch", {"ops": ops})
    whole, failed, step, across, _ = batch["results"]
    assert (batch["failed"], whole["count"], step["count"], across["count"]) == (1, 2, 2, 6)
    assert (failed["error"]["code"], failed["error"]["key"]) == ("type_mismatch", table.key(25))
    assert [each["key"] for each in step["entries"]] == table.keys([4, 6])
    assert table.key(6) < step["next"]["start"] <= table.key(8)
    table.require_changed(before, TAKE, [0, 2, 4, 6, *range(10, 21, 2)])


def test_the_workers_of_one_batch_take_different_rows(table: Table) -> None:
    ops = [returning(table.over(TAKE, limit=1))] * 4
    results = table.node.succeed("POST", "/v1/batch", {"ops": ops})["results"]
    assert sorted(each["entries"][0]["key"] for each in results) == table.keys(NEW_ROWS[:4])


@pytest.mark.parametrize("borders", [[], ["users/b", "users/d"]], ids=["plain", "split"])
def test_a_unique_index_judges_the_result(cluster: Cluster, borders: list[str]) -> None:
    cluster.divide([], borders)
    table, node = Table(cluster, "users/"), cluster[0]
    add_users(node, a="ada", b="bob", c="cy", d="di")
    declare(node, UNIQUE)

    def rename(op: str, old: str, new: str) -> Json:
        matching = where(UNIQUE["columns"][0], op, old)
        return table.over({"op": "merge", "value_json": {"email": new}}, matching)

    with table.unchanged():
        for op, keys in [
            (rename("eq", "ada", "DI"), ["users/a"]),
            (rename("eq", "ada", "DI") | {"limit": 1}, ["users/a"]),
            (rename("gt", "b", "eve"), ["users/b", "users/c", "users/d"]),
        ]:
            assert problem(table.send({"then": [op]}), 409, "unique_violation")["key"] in keys
    step = table.run(returning(rename("eq", "ada", "eve")) | {"limit": 1})
    assert (step["count"], step["entries"][0]["key"]) == (1, "users/a")
    freed = table.over(DELETE, where(UNIQUE["columns"][0], "eq", "di"))
    ok(table.send({"then": [freed, put("users/e", '{"email":"di"}')]}))
    add_users(node, f="ada")
    found = [holders(node, address) for address in ("eve", "di", "ada")]
    assert found == [["users/a"], ["users/e"], ["users/f"]]

    # Each row gets the value that the next one gives up.
    table = Table(cluster, "users/n")
    table.fill()
    declare(node, {"prefix": table.prefix, "columns": [NUMBER], "unique": True}, "numbers")
    assert table.run(table.over(increment("n"), where(NUMBER, "ge", 0)))["count"] == ROWS
    with table.unchanged():
        problem(table.send({"then": [table.over(increment("n"))]}), 409, "unique_violation")
