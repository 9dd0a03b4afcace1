"""Random schedules on two servers give the results of local tables on one server, or 40001."""

import random
from contextlib import ExitStack

import pytest
from sessions import LEVELS, REFRESH, Session

SEEDS = [*range(3), *(pytest.param(seed, marks=pytest.mark.long) for seed in range(3, 30))]
# A session gives up in place of a wait, so that one thread can run all of them.
FAILURES = ("40001", "55P03")
TABLES = """CREATE TABLE t (id int PRIMARY KEY, v int); CREATE TABLE log (v int);
    CREATE TABLE done (v int); INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)"""
STEPS = [
    "INSERT INTO t SELECT max(id) + 1, {n} FROM t RETURNING id",
    "INSERT INTO t VALUES ({k}, {n}) ON CONFLICT (id) DO UPDATE SET v = t.v + 1 RETURNING v",
    "UPDATE t SET v = v + 1 WHERE id = {k} RETURNING v",
    "DELETE FROM t WHERE id = {k} + 1 RETURNING v",
    "INSERT INTO log VALUES ({n})",
    "UPDATE t SET v = {n} WHERE id = 1; INSERT INTO log VALUES ({n})",
    "INSERT INTO log SELECT count(*) FROM log RETURNING v",
    "SAVEPOINT s; INSERT INTO log VALUES (0); ROLLBACK TO s",
    "SAVEPOINT s; LOCK t IN SHARE MODE; ROLLBACK TO s",
    "LOCK t IN SHARE MODE; SELECT sum(v) FROM t",
    "LOCK log IN EXCLUSIVE MODE; SELECT sum(v) FROM log",
    "TABLE t ORDER BY id",
]
CHANGES = [
    "CREATE TABLE IF NOT EXISTS {table} (id serial PRIMARY KEY)",
    "CREATE TABLE IF NOT EXISTS {table} AS SELECT 1 id",
    "DROP TABLE IF EXISTS {table}",
    "DROP TABLE {table}",
    "ALTER TABLE IF EXISTS {table} ADD IF NOT EXISTS extra int",
    "ALTER TABLE IF EXISTS {table} DROP IF EXISTS extra",
    "ALTER TABLE IF EXISTS {table} DROP extra",
    "CREATE SEQUENCE IF NOT EXISTS s",
    "ALTER SEQUENCE IF EXISTS s INCREMENT {k}",
    "DROP SEQUENCE IF EXISTS s",
    "CREATE UNIQUE INDEX IF NOT EXISTS {index} ON w (lower(name))",
    "ALTER INDEX IF EXISTS i RENAME TO j",
    "DROP INDEX IF EXISTS {index}",
    "ALTER TABLE w ADD CONSTRAINT small CHECK (size < 3)",
    "ALTER TABLE w DROP CONSTRAINT IF EXISTS small",
    "ALTER TABLE w ALTER size SET NOT NULL",
    "ALTER TABLE w ALTER size DROP NOT NULL",
    "DELETE FROM w; ALTER TABLE w ALTER name TYPE varchar({k})",
    "DELETE FROM w",
    *["INSERT INTO w VALUES ('{name}', nullif({k}, 1)) RETURNING size"] * 5,
]
CATALOG = """SELECT table_name, column_name FROM information_schema.columns
        WHERE table_schema = current_schema
    UNION ALL SELECT tablename, indexname FROM pg_indexes WHERE schemaname = current_schema
    UNION ALL SELECT sequencename, increment_by::text FROM pg_sequences
        WHERE schemaname = current_schema
    UNION ALL SELECT name, size::text FROM w ORDER BY 1, 2"""


@pytest.fixture
def local(schema):
    """Opens sessions of one server whose tables are local."""

    def connect():
        session = stack.enter_context(Session())
        session.run(f"CREATE SCHEMA IF NOT EXISTS local_{schema}; SET search_path = local_{schema}")
        return session

    with ExitStack() as stack:
        yield connect


def transaction(chance):
    """Each one chooses its snapshot at once, and writes, so that its commit checks its tables."""
    steps = [
        chance.choice(STEPS).format(k=chance.randint(1, 4), n=chance.randint(1, 99))
        for _ in range(chance.randint(1, 3))
    ]
    begin = f"BEGIN ISOLATION LEVEL {chance.choice(LEVELS[:2])}; SELECT"
    return [begin, *steps, "INSERT INTO done VALUES (1); COMMIT"]


def interleave(sessions, chance, count):
    """Returns the steps of the transactions that have committed, in the order in which they ran."""
    history, running = [], {}
    while count or running:
        number = chance.randrange(len(sessions))
        if number not in running and count:
            running[number], count = (transaction(chance), []), count - 1
        if number not in running:
            continue
        remaining, done = running[number]
        statement = remaining.pop(0)
        outcome = sessions[number].outcome(statement)
        print(number, statement, outcome)
        done.append((number, statement, outcome))
        history.append(done[-1])
        if isinstance(outcome, str):
            assert outcome in (*FAILURES, "23505")
            sessions[number].run("ROLLBACK")
            history = [step for step in history if not any(step is own for own in done)]
        if isinstance(outcome, str) or not remaining:
            del running[number]
    return history


@pytest.mark.parametrize("seed", SEEDS)
def test_committed_transactions_could_have_run_on_one_server(sql, peer, other, local, seed):
    sessions, models = [sql, other, peer][: 2 + seed % 2], [local() for _ in range(3)]
    for session in (sql, models[0]):
        session.run(TABLES)
    other.run(REFRESH)
    for session in sessions + models:
        session.run("SET lock_timeout = 20")
    history = interleave(sessions, random.Random(seed), 60)
    assert sum("COMMIT" in statement for _, statement, _ in history) >= 10
    for number, statement, outcome in history:
        assert models[number].outcome(statement) == outcome, (number, statement)
    for query in ("TABLE t ORDER BY 1", "TABLE log ORDER BY 1"):
        assert other.run(query) == models[0].run(query)


@pytest.mark.parametrize("seed", SEEDS)
def test_no_outdated_catalog_decides_a_statement(sql, other, local, seed):
    chance, model = random.Random(seed), local()
    for session in (sql, model):
        session.run("CREATE TABLE w (name varchar(2), size int)")
    other.run(REFRESH)
    for _ in range(150):
        statement = chance.choice(CHANGES).format(
            table=chance.choice("ab"),
            index=chance.choice("ij"),
            k=chance.randint(1, 4),
            name="".join(chance.choices("xX", k=chance.randint(1, 3))),
        )
        session = chance.choice([sql, other])
        for _ in range(5):
            if (outcome := session.outcome(statement)) != "40001":
                break
        print(int(session is other), statement, outcome)
        assert outcome == model.outcome(statement), statement
    for session in (sql, other):
        assert session.run(f"{REFRESH}; {CATALOG}") == model.run(CATALOG)
