"""Indexes serve the orders and ranges of all numbers, and unique ones their rows with NULLs."""

import itertools
from collections.abc import Callable, Iterator

import pytest
from counting import counting_proxy
from migrating import count_keys
from sessions import Session

SHARED = "NaN Infinity -Infinity 0 -0 0.00 1 1.0 1.000 -1 -1.0 -1.01 -1.1 1.01 1.1 9 10 -9 -10 0.1"
SHARED += " 0.10000001 0.09 -0.1 16777216 16777217 1e30 -1e30 1e-30 -1e-30"
NUMBERS = {
    "numeric": f"{SHARED} 1e41 1e40 -1e-42 9.9e131071 -1e131071 1e-16383 1.{'0' * 300}1",
    "float8": f"{SHARED} 1.7976931348623157e308 -1e308 5e-324 -5e-324 0.30000000000000004 0.3",
    "real": f"{SHARED} 3.4028235e38 -3.4028235e38 1e-45 -1e-45",
}
DIRECTIONS = ["", "DESC", "NULLS FIRST", "DESC NULLS LAST"]
#: Runs a statement on the attached table and on the local one.
Both = Callable[[str], object]


@pytest.fixture
def both(sql: Session, schema: str) -> Iterator[Both]:
    with Session() as local:
        local.run(f"CREATE SCHEMA local_{schema}; SET search_path = local_{schema}")
        local.run("SET enable_indexscan = off; SET enable_bitmapscan = off")

        def run(statement: str) -> object:
            outcome = sql.outcome(statement)
            assert outcome == local.outcome(statement), statement
            return outcome

        yield run


def is_served(sql: Session, query: str) -> bool:
    plan = str(sql.run(f"EXPLAIN {query}"))
    return "using i" in plan and "Sort" not in plan and "full scan" not in plan


def test_unique_index_takes_equal_numbers_for_duplicates(both: Both) -> None:
    for kind, nulls in itertools.product(NUMBERS, ["", "NULLS NOT DISTINCT"]):
        both(f"CREATE TABLE t (id serial, v {kind} UNIQUE {nulls})")
        values = [*(f"'{value}'" for value in NUMBERS[kind].split()), "NULL"]
        outcomes = [both(f"INSERT INTO t (v) VALUES ({value})") for value in values * 2]
        assert outcomes.count("23505") > len(values)
        both("SELECT id, left(v::text, 40) FROM t ORDER BY v, id")
        both("DROP TABLE t")


@pytest.mark.parametrize("kind", NUMBERS)
def test_numbers_are_read_in_order_and_in_ranges(sql: Session, both: Both, kind: str) -> None:
    values = NUMBERS[kind].split()
    both(f"CREATE TABLE t (id serial PRIMARY KEY, v {kind}); CREATE INDEX i ON t (v, id)")
    both(f"INSERT INTO t (v) SELECT unnest('{{NULL, {', '.join(values)}, NULL}}'::{kind}[])")
    sql.run("SET enable_sort = off")
    for direction, second in itertools.product(DIRECTIONS, DIRECTIONS[:2]):
        query = f"SELECT id FROM t ORDER BY v {direction}, id {second} LIMIT 99"
        assert is_served(sql, query) and len(both(query)) == len(values) + 2
    # A float is also compared with those of the other size, which it may not be able to hold.
    kinds = [kind] if kind == "numeric" else ["real", "float8"]
    for constant in [f"'{value}'::{each}" for each in kinds for value in NUMBERS[each].split()]:
        for sign in ("<", "<=", "=", ">=", ">"):
            both(f"SELECT id FROM t WHERE v {sign} {constant} ORDER BY v, id LIMIT 99")
        both(f"SELECT count(*) FROM t WHERE v > {constant} AND v <= 9")
        query = f"SELECT id FROM t WHERE (v, id) < ({constant}, 9) ORDER BY v DESC, id DESC LIMIT 5"
        assert is_served(sql, query) and isinstance(both(query), list)
    both("SELECT min(v), max(v) FROM t")
    assert sql.run("SELECT martlet.check('t')") == []


def test_number_in_a_row_key_or_an_expression(sql: Session, both: Both, schema: str) -> None:
    """Clients outside SQL know the keys of rows, so only an index sorts such a number."""
    both("CREATE TABLE t (k numeric PRIMARY KEY, v real); CREATE UNIQUE INDEX i1 ON t ((-v))")
    both("INSERT INTO t SELECT n * 2.5, nullif(n, 3) FROM generate_series(-20, 20) n")
    by_key = "SELECT k FROM t WHERE k > -8 ORDER BY k LIMIT 9"
    assert both(by_key) and not is_served(sql, by_key)
    assert count_keys(f"{schema}/t/-47.5") == 1
    both("CREATE INDEX i2 ON t (k)")
    for query in (by_key, "SELECT k FROM t ORDER BY -v DESC LIMIT 3"):
        assert both(query) and is_served(sql, query)


@pytest.mark.parametrize("nulls", ["", "NULLS NOT DISTINCT"])
@pytest.mark.parametrize(
    ("kind", "value"),
    [("int", "{}"), ("numeric", "{} / 2.0"), ("text", "substr('a-/ ~.b', {} % 7, {} / 7 + 1)")],
)
def test_unique_index_finds_its_rows_with_nulls(
    sql: Session, both: Both, nulls: str, kind: str, value: str
) -> None:
    def drawn(number: str) -> str:
        return value.format(number, number)

    both(f"CREATE TABLE t (id serial PRIMARY KEY, a {kind}, b {kind})")
    both(f"CREATE UNIQUE INDEX i ON t (a, b) {nulls}")
    pairs = "(SELECT nullif(n / 20, 3) x, CASE WHEN n % 5 > 0 THEN n % 20 END y"
    pairs += " FROM generate_series(0, 399) n) s"
    insert = f"INSERT INTO t (a, b) SELECT {drawn('x')}, {drawn('y')} FROM {pairs}"
    for rows in ("true", "x = 2 OR x IS NULL"):
        assert both(f"{insert} WHERE {rows} ON CONFLICT DO NOTHING") == []
    one, two = drawn("2"), drawn("9")
    tests = ["IS NULL", "IS NOT NULL", f"= {one}", f"IN ({one}, {two})", f"> {one}", f"<= {two}"]
    conditions = [f"a {test}" for test in tests] + [f"(a, b) > ({one}, {two})"]
    conditions += [f"a {tests[first]} AND b {test}" for first in (0, 2, 3) for test in tests]
    sql.run("SET enable_sort = off")
    # The second round also meets the writes of its own transaction.
    writes = "DELETE FROM t WHERE id % 11 = 0; UPDATE t SET id = -id WHERE id % 3 = 0"
    for change in ("BEGIN", writes):
        assert both(change) == []
        for condition, direction in zip(conditions, itertools.cycle(DIRECTIONS)):
            assert both(f"SELECT count(*), sum(id) FROM t WHERE {condition}")[0][0] != "0"
            query = f"SELECT a, b FROM t WHERE {condition} ORDER BY a, b {direction} LIMIT 300"
            assert both(query) and is_served(sql, query), query
        for first, second in itertools.product(DIRECTIONS, repeat=2):
            assert both(f"SELECT a, b FROM t ORDER BY a {first}, b {second} LIMIT 500")
    both("COMMIT")
    assert sql.run("SELECT martlet.check('t')") == []


def test_rows_with_nulls_do_not_wait_for_each_other(sql: Session, peer: Session) -> None:
    sql.run("CREATE TABLE t (a int, b int, UNIQUE (a, b))")
    sql.run("BEGIN; INSERT INTO t VALUES (1, NULL), (1, NULL), (NULL, NULL)")
    upsert = "INSERT INTO t VALUES (1, NULL), (NULL, NULL) ON CONFLICT (a, b) DO UPDATE SET a = 9"
    assert not sql.blocks(peer, upsert) and peer.receive() == []
    sql.run(f"COMMIT; {upsert}")
    assert sql.run("SELECT count(*) FROM t WHERE a = 1 AND b IS NULL") == [("4",)]
    assert sql.outcome("UPDATE t SET b = 2 WHERE a = 1") == "23505"
    assert sql.run("SELECT martlet.check('t')") == []


def test_unique_index_serves_a_foreign_key(sql: Session, schema: str) -> None:
    with counting_proxy() as proxy:
        sql.attach(schema, proxy.url)
        sql.run("CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p SELECT generate_series(0, 9)")
        sql.run("CREATE TABLE c (p int REFERENCES p, n int, UNIQUE (p, n))")
        sql.run("INSERT INTO c SELECT 0, generate_series(1, 500) UNION ALL SELECT 1, NULL")
        assert proxy.run(sql, "DELETE FROM p WHERE id = 1") == "23503"
        assert proxy.run(sql, "DELETE FROM p WHERE id = 2") == []
        assert proxy.keys < 50
