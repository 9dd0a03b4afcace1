"""PostgreSQL's planner judges ours, on attached and local tables with the same indexes.

The results are equal. Where the local plan visits under a hundredth of the rows, the nodes read
under a tenth. Only the local tables have statistics, unless a case says otherwise.
"""

import json
import re
from contextlib import contextmanager

import pytest
from counting import counting_proxy
from drawn_reads import ZONES, Statements, definitions
from sessions import Session

ITEMS = 12000
#: The short test has a quarter of the rows. A scan of them still exceeds the same limit.
KEYS_MAX = ITEMS // 10
#: The forms that the reference lists as slow: contradictions.
SLOW = re.compile(r"WHERE (\w+) (?:=|IN|IS) .* AND \1 IS +(?:NULL|TRUE|FALSE)")
#: A statement that locks its rows may take a request for this many of them, beside these others.
ROWS_PER_REQUEST, REQUESTS_MAX = 10, 8


@contextmanager
def filled(items):
    with counting_proxy() as proxy, Session() as sql, Session() as local:
        sql.attach(f"judged{items}", proxy.url)
        local.run(f"CREATE SCHEMA judging{items}; SET search_path = judging{items}")
        for statement in definitions(items):
            sql.run(statement)
            local.run(statement)
        local.run("ANALYZE items, owners")
        yield proxy, sql, local, items


@pytest.fixture(scope="module")
def large_tables():
    with filled(ITEMS) as tables:
        yield tables


def visited(plan):
    rows = 0
    if "Scan" in plan["Node Type"] and ("Relation Name" in plan or "Index Name" in plan):
        dropped = sum(value for name, value in plan.items() if name.startswith("Rows Removed"))
        rows = (plan["Actual Rows"] + dropped) * plan["Actual Loops"]
    return rows + sum(map(visited, plan.get("Plans", ())))


def draw(statements, local):
    """A valid statement, and the rows that it visits locally. Few are wide, as they take long."""
    local.run("SAVEPOINT trial")
    for _ in range(100):
        statement = statements.next()
        plan = local.outcome(f"EXPLAIN (ANALYZE, FORMAT JSON) {statement}")
        local.run("ROLLBACK TO trial")
        if isinstance(plan, str):
            continue
        visits = visited(json.loads(plan[0][0])[0]["Plan"])
        if visits < statements.items / 10 or statements.random.random() < 0.03:
            return statement, visits
    raise AssertionError(f"no statement is valid: {plan} for {statement}")


def without_indexes(local, statement):
    """A local B-tree misses the times in an hour that the zone skips, which its operators find."""
    scans = ["enable_indexscan", "enable_bitmapscan"]
    local.run("ROLLBACK TO trial; " + "; ".join(f"SET {scan} = off" for scan in scans))
    rows = local.run(statement)
    local.run("; ".join(f"RESET {scan}" for scan in scans))
    return rows


def judge(tables, seed, count):
    """Each ten statements are one transaction, so scans also meet its own writes."""
    proxy, sql, local, items = tables
    statements, judged, slow = Statements(seed, local, items), 0, []
    for _ in range(count // 10):
        level = statements.pick("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")
        begin = f"BEGIN ISOLATION LEVEL {level}; SET TimeZone = '{statements.pick(*ZONES)}'"
        for session in (sql, local):
            session.run(f"ROLLBACK; {begin}")
        for _ in range(10):
            statement, visits = draw(statements, local)
            rows = proxy.run(sql, statement)
            if rows != local.run(statement):
                assert rows == without_indexes(local, statement), f"{begin}; {statement}"
            locks = sum(path.startswith("/v1/txns?") or "txn=" in path for path in proxy.requests)
            if " FOR " in statement and locks > len(rows) / ROWS_PER_REQUEST + REQUESTS_MAX:
                slow.append(f"{locks} requests for {len(rows)} locks: {statement}")
            if visits < items / 100 and not SLOW.search(statement):
                judged += 1
                if proxy.keys >= KEYS_MAX:
                    slow.append(f"{proxy.keys} keys for {visits} rows: {statement}")
    for session in (sql, local):
        session.run("ROLLBACK")
    assert not slow, "\n".join(slow)
    assert judged > count / 3


@pytest.mark.long
@pytest.mark.parametrize(
    "rest",
    [
        "code LIKE '8 %' ORDER BY code DESC LIMIT 10",
        "open AND id >= 1900 ORDER BY id LIMIT 700",
        "(rank = 0 OR id = 5943) ORDER BY rank, tag DESC NULLS LAST, id LIMIT 10",
        "(day, rank) IN (('infinity'::timestamptz, 0), ('2000-02-10'::timestamp, '0')) ORDER BY id",
        "price < 'NaN' ORDER BY price DESC, id LIMIT 5",
        "price BETWEEN -0.5 AND 2.00 ORDER BY price, id",
        "team = 7 ORDER BY id",
        "team IS NULL AND badge IS NULL ORDER BY id",
        "at BETWEEN SYMMETRIC '2026-04-03'::timestamp AND '-infinity' ORDER BY at, id LIMIT 9",
    ],
)
def test_selections_that_a_guess_misjudges(large_tables, rest):
    proxy, sql, local, _ = large_tables
    statement = f"SELECT code FROM items WHERE {rest}"
    assert proxy.run(sql, statement) == local.run(statement)
    assert proxy.keys < KEYS_MAX


def test_some_statements():
    with filled(ITEMS // 4) as tables:
        judge(tables, 0, 100)


@pytest.mark.long
@pytest.mark.parametrize("seed", range(1, 11))
def test_3000_statements(large_tables, seed):
    if seed > 6:
        large_tables[1].run("ANALYZE items, owners")
    judge(large_tables, seed, 300)
