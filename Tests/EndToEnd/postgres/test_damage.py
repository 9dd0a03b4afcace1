"""Damaged rows, descriptions and responses cause errors, and never end a backend.

A trap in Swift would end the process, and PostgreSQL would then end all sessions.
"""

import os
import random
import re

import pytest
from harness import until
from sessions import request

ROUNDS = int(os.environ.get("FUZZ_ROUNDS", "1"))
TABLE = """CREATE TABLE t (id serial PRIMARY KEY, n numeric(9,2) UNIQUE, f real, d date,
    m timestamptz, s varchar(5) CHECK (s <> ''), b bytea, j jsonb, u uuid, a int[], ok bool)"""
ROW = """1, 1.50, 0.5, '2026-01-02', '2026-01-02T03:04:05.6Z', 'é\\', '\\x00ff', '{"a":[1]}',
    gen_random_uuid(), '{1,2}', true"""
STATEMENTS = [
    "TABLE t",
    "SELECT id FROM t WHERE n = 1.5",
    "SELECT d, f FROM t WHERE s LIKE 'é%' AND ok",
    "SELECT s, sum(id), avg(n), max(m) FROM t GROUP BY s",
    "SELECT count(*) FROM t",
    "UPDATE t SET f = 1 WHERE id = 1",
    f"INSERT INTO t VALUES ({ROW}) ON CONFLICT (n) DO UPDATE SET f = 2",
    "SELECT martlet.check('t')",
]
VALUES = [
    *b'null true [] {} [[]] "" "x" -0 -1 1e999999 1e-999999 1e9999999 0.1e1'.split(),
    *b'9223372036854775807 -9223372036854775808 "18446744073709551616" "NaN"'.split(),
    *b'"\\u0000" "\\ud800" "\xff" "-99999999-12-31" "+99999999-99-99T23:59:59-23:59"'.split(),
    b"9" * 400,
]
MEMBER = re.compile(rb'(?<=[:\[])(?:"(?:[^"\\]|\\.)*"|[\w.+-]+|\[[^][]*\])')


def damage(text, chance):
    """Replaces a value by another one, or a few bytes by others."""
    members = list(MEMBER.finditer(text))
    if members and chance.random() < 0.7:
        start, end = chance.choice(members).span()
        return text[:start] + chance.choice(VALUES) + text[end:]
    start = chance.randrange(len(text))
    noise = bytes(chance.choices(b'{}[]":,\\-09eZ\x00\xff', k=chance.randrange(3)))
    return text[:start] + noise + text[start + chance.choice([0, 1, 3, len(text)]) :]


def survives(sql, statement):
    """Returns whether the statement has failed."""
    outcome = sql.outcome(f"BEGIN; {statement}")
    assert sql.run("ROLLBACK; SELECT 1") == [("1",)], statement
    return isinstance(outcome, str)


@pytest.fixture
def table(sql):
    sql.run(f"{TABLE}; CREATE INDEX ON t (f, d, m, b, u); INSERT INTO t VALUES ({ROW})")
    sql.run("SET client_min_messages = error")


def test_damaged_rows(sql, schema, table):
    chance, path, failures = random.Random(1), f"/v1/kv/{schema}/t/{1:019}", 0
    original = request("GET", path).body
    for _ in range(150 * ROUNDS):
        request("PUT", path, damage(original, chance))
        failures += sum(survives(sql, each) for each in chance.sample(STATEMENTS, 2))
    assert 30 * ROUNDS < failures < 270 * ROUNDS


def test_damaged_descriptions(sql, schema, table):
    chance, path, failures = random.Random(2), f"/v1/kv/{schema}/.tables/t", 0
    original = request("GET", path).body
    for _ in range(100 * ROUNDS):
        request("PUT", path, damage(original, chance))
        statement = chance.choice(STATEMENTS)
        failures += survives(sql, f"CALL martlet.refresh(current_schema); {statement}")
    request("PUT", path, original)
    assert 10 * ROUNDS < failures < 95 * ROUNDS
    # A background worker may have loaded one of the damaged descriptions, or still be loading it.
    workers = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'martlet refresh'"
    until(lambda: sql.value(workers) == "0", "the end of the workers")
    sql.run("CALL martlet.refresh(current_schema)")
    assert sql.value("SELECT n FROM t") == "1.50"


def test_damaged_responses(sql, proxy, table):
    def distort(relay):
        response = request(*relay.call)
        status, body = response.status, response.body
        relay.close_connection = False
        relay.answer(status, damage(body, chance) if chance.random() < 0.5 else body)

    chance = random.Random(3)
    proxy.faults += [distort] * 5000 * ROUNDS
    failures = sum(survives(sql, chance.choice(STATEMENTS)) for _ in range(200 * ROUNDS))
    assert 20 * ROUNDS < failures < 180 * ROUNDS
