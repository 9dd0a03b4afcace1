"""Random statements on tables with foreign keys: beside local tables, and on two servers."""

import random
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest
from sessions import LEVELS, REFRESH, Session

SEEDS = [*range(4), *(pytest.param(seed, marks=pytest.mark.long) for seed in range(4, 40))]
ACTIONS = ["NO ACTION", "RESTRICT", "CASCADE", "CASCADE", "SET NULL", "SET DEFAULT"]
# Each key as its child, its columns, its parent and the parent's columns.
KEYS = [("a", "x", "a", "id"), ("b", "x", "a", "id"), ("c", "x, y", "b", "id, y")]
ORPHANS = " UNION ALL ".join(
    f"SELECT '{child}', id FROM {child} WHERE ({columns}) IS NOT NULL AND "
    f"(({columns}) IN (SELECT {targets} FROM {parent})) IS NOT TRUE"
    for child, columns, parent, targets in KEYS
)


def definitions(chance):
    for table in "abc":
        yield f"CREATE TABLE {table} (id int PRIMARY KEY, x int DEFAULT 1, y int, UNIQUE (y, id))"
    for child, columns, parent, targets in KEYS:
        yield (
            f"ALTER TABLE {child} ADD CONSTRAINT {child} FOREIGN KEY ({columns}) "
            f"REFERENCES {parent} ({targets}) MATCH {chance.choice(['SIMPLE', 'FULL'])} "
            f"ON DELETE {chance.choice(ACTIONS)} ON UPDATE {chance.choice(ACTIONS)} "
            + chance.choice(["", "DEFERRABLE", "INITIALLY DEFERRED"])
        )
        yield f"CREATE INDEX ON {child} ({chance.choice(['x', 'x, y', 'y'])})"


def write(chance):
    """Each statement names one row, so its outcome does not depend on the order of a scan."""
    table, row, new = chance.choice("abc"), chance.randint(1, 4), chance.randint(1, 4)
    x, y = chance.choice([1, 2, 3, 4, "NULL"]), chance.choice([1, 1, 1, 2, "NULL"])
    insert = f"INSERT INTO {table} VALUES ({row}, {x}, {y})"
    change = chance.choice([f"id = {new}", f"x = {x}", f"y = {y}"])
    return chance.choice(
        [
            insert,
            f"{insert} ON CONFLICT DO NOTHING",
            f"{insert} ON CONFLICT (id) DO UPDATE SET {change}",
            f"UPDATE {table} SET {change} WHERE id = {row}",
            f"DELETE FROM {table} WHERE id = {row}",
        ]
    )


def transaction(chance):
    yield f"BEGIN ISOLATION LEVEL {chance.choice(LEVELS)}; SAVEPOINT s"
    for _ in range(chance.randint(1, 5)):
        names, timing = chance.choice(["ALL", *"abc"]), chance.choice(["DEFERRED", "IMMEDIATE"])
        others = ["SAVEPOINT s", "ROLLBACK TO s", f"SET CONSTRAINTS {names} {timing}"]
        yield write(chance) if chance.random() < 0.75 else chance.choice(others)
    yield "COMMIT"


def attempt(session, statement):
    """The SQLSTATE, or None. The transaction stays usable."""
    outcome = session.outcome(statement)
    if outcome and statement != "COMMIT":
        session.run("ROLLBACK TO s")
    return outcome or None


@pytest.fixture
def regions(new_cluster, sql, other, schema, seed):
    """With an odd seed, the rows of each table, its indexes and its guards are in other regions."""
    if seed % 2:
        (node,) = cluster = new_cluster(1)
        for table in "abc":
            for border in (f"{table}.", f"{table}/", f"{table}/{3:019}"):
                cluster.split(f"{schema}/{border}", "kv")
        for session in (sql, other):
            session.attach(schema, node.url)


@pytest.mark.parametrize("seed", SEEDS)
def test_same_outcomes_as_local_tables(sql, peer, schema, seed, regions):
    chance, outcomes = random.Random(seed), Counter()
    peer.run(f"CREATE SCHEMA local_{schema}; SET search_path = local_{schema}")
    tables = ";".join(definitions(chance))
    for session in (sql, peer):
        session.run(tables)
    rows = " UNION ALL ".join(f"SELECT '{table}', * FROM {table}" for table in "abc")
    for _ in range(200):
        statements = list(transaction(chance))
        stored, local = ([attempt(each, step) for step in statements] for each in (sql, peer))
        assert stored == local, (tables, statements)
        assert set(sql.run(rows)) == set(peer.run(rows)), (tables, statements)
        outcomes.update(local)
    assert outcomes["23503"] > 0


@pytest.mark.parametrize("seed", SEEDS)
def test_two_servers_leave_no_orphan(sql, other, schema, seed, regions):
    sql.run(";".join(definitions(random.Random(seed))))
    other.run(REFRESH)

    def work(number):
        chance, outcomes = random.Random(f"{seed} {number}"), Counter()
        with Session((sql, other)[number % 2].host) as session:
            session.run(f"SET search_path = {schema}; SET deadlock_timeout = '20ms'")
            for _ in range(100):
                outcomes.update(attempt(session, step) for step in transaction(chance))
                assert session.run(ORPHANS) == []
        return outcomes

    with ThreadPoolExecutor(4) as pool:
        outcomes = sum(pool.map(work, range(4)), Counter())
    assert set(outcomes) <= {None, "23001", "23503", "23505", "40001", "40P01", "42809"}
    assert outcomes["23503"] > 0
    for table in "abc":
        assert sql.run(f"SELECT martlet.check('{table}')") == []
