"""Bounds and orders select the rows of a local table, also at the edges of each encoding."""

import itertools
import random

import pytest
from sessions import literal

SIGNS = ["<", "<=", ">", ">="]
DIRECTIONS = ["ASC", "DESC", "NULLS FIRST", "DESC NULLS LAST"]


def fill(sql, columns, index, rows):
    for table in ("TABLE t", "TEMP TABLE own"):
        sql.run(f"CREATE {table} ({columns})")
    sql.run(f"INSERT INTO own {rows}; {index}; INSERT INTO t TABLE own")


def compare(sql, query, line="Martlet Cond"):
    """The order makes the planner take the index, however many rows match."""
    plan = str(sql.run(f"SET enable_sort = off; EXPLAIN {query.format('t')}"))
    assert line in plan and "Sort" not in plan, query
    assert sql.run(query.format("t")) == sql.run(query.format("own")), query


@pytest.mark.parametrize("kind", ["text", "char(3)", "bytea"])
@pytest.mark.parametrize("index", ["INDEX ON t (k)", "UNIQUE INDEX ON t (k) NULLS NOT DISTINCT"])
def test_bounds_of_a_text(sql, kind, index):
    letters = ["", *"\x01 -./0:@_a~\x7fé"]
    texts = sorted({"".join(pair) for pair in itertools.product(letters, repeat=2)})
    rows = ", ".join(f"({literal(text)}::{kind})" for text in texts)
    fill(sql, f"k {kind}", f"CREATE {index}", f"SELECT DISTINCT * FROM (VALUES {rows}, (NULL)) v")
    chance = random.Random(kind + index)
    for bound in ["", *chance.sample(texts, 12)]:
        for sign in chance.sample(SIGNS, 2):
            order = f"ORDER BY k {chance.choice(DIRECTIONS)}"
            compare(sql, f"SELECT k FROM {{}} WHERE k {sign} {literal(bound)} {order}")
    compare(sql, "SELECT k FROM {} WHERE k IS NULL")


def test_texts_that_are_longer_than_a_bound(sql):
    rows = (
        "SELECT repeat('a/', n * 60) || e FROM generate_series(0, 9) n, unnest('{-,b}'::text[]) e"
    )
    fill(sql, "k text PRIMARY KEY", "", rows)
    for sign, length in itertools.product(SIGNS, [120, 128, 300, 5000]):
        compare(sql, f"SELECT k FROM {{}} WHERE k {sign} repeat('a/', {length}) || 'b' ORDER BY k")
    assert sql.run("SELECT count(*) FROM t WHERE k LIKE repeat('a/', 5000) || '%'") == [("0",)]


def test_rows_and_mixed_orders_with_nulls(sql):
    rows = (
        "SELECT nullif(n % 4 - 1, 2), (ARRAY['a', 'a-', 'a b', '', NULL])[n % 5 + 1], "
        "nullif(n % 7, 3) FROM generate_series(1, 420) n"
    )
    fill(sql, "a int, b text, c int", "CREATE INDEX ON t (a, b DESC, c)", rows)
    sql.run("BEGIN; UPDATE t SET c = 6 - c WHERE a = 0; UPDATE own SET c = 6 - c WHERE a = 0")
    chance = random.Random(0)
    for _ in range(60):
        order = ", ".join(f"{column} {chance.choice(DIRECTIONS)}" for column in "abc")
        row = ", ".join(map(chance.choice, [["-1", "0"], ["'a'", "''", "NULL"], ["4", "NULL"]]))
        where = chance.choice(["", "", "a = 0 AND", "a IN (-1, 0) AND b IN ('a', 'a b') AND"])
        where += f" (a, b, c) {chance.choice(SIGNS)} ({row})"
        if chance.random() < 0.2:
            where = f"(a, b, c) IN (({row}), (0, 'a-', 1), (1, '', 6), (NULL, 'a', 4))"
        limit = chance.choice([1, 20, 500])
        compare(sql, f"SELECT * FROM {{}} WHERE {where} ORDER BY {order} LIMIT {limit}")
        compare(sql, f"SELECT * FROM {{}} ORDER BY {order} LIMIT {limit}", "index scan")


@pytest.mark.parametrize("kind", ["date", "timestamp", "timestamptz"])
def test_times_of_another_type(sql, kind):
    """Berlin skips and repeats an hour at these dates, and Samoa has skipped a day."""
    days = ["2026-03-29", "2026-10-25", "2011-12-30"]
    ends = ["-infinity", "4713-01-01 BC", "1999-12-31", "294276-12-31", "infinity"]
    rows = (
        f"SELECT day::timestamp + n * interval '30 min' FROM unnest(ARRAY{days}) day, "
        f"generate_series(-4, 52) n UNION SELECT unnest(ARRAY{ends})::timestamp"
    )
    fill(sql, f"k {kind}", "CREATE INDEX ON t (k)", rows)
    times = [f"{day} {hour}" for day in days for hour in ("00:30Z", "01:15Z", "02:30", "10:00Z")]
    values = [f"timestamptz '{time}'" for time in times + ends[:3] + ends[4:]]
    values += [f"timestamp '{time}'" for time in times[2::4] + ends]
    values += [f"date '{day}'" for day in [*days, *ends, "999999-01-01"]]
    for number, value in enumerate(values):
        sql.run(f"SET TimeZone = '{'Pacific/Apia' if '2011' in value else 'Europe/Berlin'}'")
        compare(sql, f"SELECT count(*) FROM {{}} WHERE k = {value}")
        for sign in (SIGNS[number % 2], SIGNS[2 + number // 2 % 2]):
            compare(sql, f"SELECT k FROM {{}} WHERE k {sign} {value} ORDER BY k")
