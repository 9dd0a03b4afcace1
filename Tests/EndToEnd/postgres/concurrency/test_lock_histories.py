"""Two sessions wait, fail and succeed as on local tables, with one server and with two.

A history with the number of an issue is modelled on that report about another system.
"""

import os
import random

import pytest
from harness import until
from sessions import Session, holders

TABLES = """
CREATE TABLE t (id int PRIMARY KEY, code int UNIQUE, n int); CREATE INDEX ON t (n);
CREATE TABLE u (id int PRIMARY KEY, code int UNIQUE, n int); CREATE TABLE keyless (n int);
CREATE TABLE child (id int PRIMARY KEY, t int REFERENCES t ON DELETE CASCADE,
    code int REFERENCES t (code) ON DELETE CASCADE)
"""
ROWS = """
DELETE FROM t; DELETE FROM u; DELETE FROM keyless; INSERT INTO keyless VALUES (1);
INSERT INTO t SELECT i, i, 0 FROM generate_series(1, 4) i; INSERT INTO u VALUES (1, 1, 0)
"""
FREE = "SELECT id FROM t ORDER BY id FOR UPDATE SKIP LOCKED"
UPSERT = "INSERT INTO u VALUES ({0}, {0}, 0) ON CONFLICT ({1}) DO UPDATE SET n = u.n + 1"


def lock(row, how="UPDATE"):
    return f"SELECT n FROM t WHERE id = {row} FOR {how}"


def add(row):
    return f"UPDATE t SET n = n + 1 WHERE id = {row} RETURNING n"


# Each session begins with the savepoint s. A bar separates the steps.
HISTORIES = {
    "update": f"A {add(1)} | B {add(1)} | A COMMIT",
    "deleted row": f"A DELETE FROM t WHERE id = 1 | B {add(1)} | A COMMIT "
    "| A INSERT INTO t VALUES (1)",
    "missing row": f"A {add(9)} | B INSERT INTO t VALUES (9) | A {add(9)}",
    "failed statement": f"A RELEASE s; {add(1)} | B {add(1)} | A SELECT 1 / 0",
    "caught exception": f"A {add(2)} | A DO 'BEGIN UPDATE t SET n = 1; PERFORM 1 / 0; "
    f"EXCEPTION WHEN division_by_zero THEN END' | B {FREE}",
    "released savepoint": f"A SAVEPOINT r; {add(1)}; RELEASE r; SAVEPOINT q; {add(2)} "
    f"| A ROLLBACK TO q | B {FREE} | A ROLLBACK TO s | B {FREE}",
    "advisory unlock": f"A {add(1)}; SELECT pg_advisory_unlock_all() | B {FREE}",
    "duplicate": "A INSERT INTO u VALUES (5, 5) | B INSERT INTO u VALUES (6, 5) | A COMMIT",
    "freed key": "A UPDATE u SET code = 2 | B INSERT INTO u VALUES (6, 1) | A COMMIT",
    "upsert": f"A {UPSERT.format(5, 'code')} | B {UPSERT.format(5, 'code')} | A COMMIT",
    "upsert and deletion": f"A UPDATE u SET n = 1 | B {UPSERT.format(1, 'code')} "
    "| A DELETE FROM u | A COMMIT",
    "second sharer": f"A {lock(1, 'SHARE')} | B {lock(1, 'SHARE')} | A COMMIT | A {add(1)} "
    "| B COMMIT",
    "sharer that writes": f"A {lock(1, 'SHARE')} | B {add(1)} | A {add(1)} | A COMMIT",
    "sharers with snapshots": " | ".join(
        f"{name} END; BEGIN ISOLATION LEVEL REPEATABLE READ; {lock(1, 'SHARE')}; {add(row)}"
        for name, row in [("A", 2), ("B", 3)]
    ),
    **{
        f"key sharer and {name}": f"A {lock(1, 'KEY SHARE')} | B {steps} | A {add(2)}; COMMIT"
        for name, steps in {
            "update": f"{add(1)}; COMMIT | B {lock(1, 'NO KEY UPDATE')} | B {FREE}",
            "open update": f"{add(1)} | A {lock(1, 'KEY SHARE')} | B {lock(1, 'UPDATE NOWAIT')}",
            "sharers": f"{lock(1, 'KEY SHARE NOWAIT')}; {lock(1, 'SHARE NOWAIT')} | B {lock(1)}",
            "deletion": f"DELETE FROM t WHERE id = 1 | A {add(1)}",
            "later deletion": f"{add(1)} | B DELETE FROM t WHERE id = 1",
            "new key": "UPDATE t SET code = 9 WHERE id = 1",
            "upsert": "INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET id = 9",
        }.items()
    },
    "key sharer with a snapshot": "A END; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM u "
    f"| B COMMIT; {add(1)} | A {lock(1, 'KEY SHARE')}; {add(2)} | B {add(1)}",
    "key sharer after a deletion": f"A DELETE FROM t | B {lock(3, 'KEY SHARE')} | A COMMIT",
    "key sharer in a batch": f"A {lock(3, 'KEY SHARE')} | B UPDATE t SET n = 1 | B DELETE FROM t",
    "two children": "A INSERT INTO child VALUES (1, 1) | B INSERT INTO child VALUES (2, 1) "
    f"| A {add(1)}; COMMIT | A DELETE FROM t WHERE id = 1 | B COMMIT",
    **{
        f"{how} and a child by {column}": f"A {lock(1, how)} "
        f"| B INSERT INTO child (id, {column}) VALUES (1, 1) | A COMMIT | A {lock(1, how)} "
        "| B COMMIT"
        for how in ("UPDATE", "NO KEY UPDATE")
        for column in ("t", "code")
    },
    "child of a value that moves": "A UPDATE t SET code = 9 WHERE id = 1; UPDATE t SET code = 1 "
    "WHERE id = 2 | B INSERT INTO child VALUES (1, 1, 1) | A COMMIT "
    f"| A {FREE}",
    "child that updates a doomed parent": "A INSERT INTO child VALUES (1, 1) "
    f"| B DELETE FROM t WHERE id = 1 | A {add(1)} | A COMMIT",
    "child of a new parent": "A INSERT INTO t VALUES (9) | B INSERT INTO child VALUES (1, 9)",
    "weakened lock": f"A {lock(1, 'KEY SHARE')}; SAVEPOINT r; {lock(1)} | B {add(1)} "
    f"| A ROLLBACK TO r | B {FREE}",
    "snapshot after a sharer": "A END; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM u "
    f"| B {lock(1, 'SHARE')}; {add(2)}; COMMIT | A {add(1)}",
    "yugabyte-db#14289": f"A {add(1)} | B {lock(1)} | A ROLLBACK TO s",
    "yugabyte-db#14350": f"A {lock(1)} | B {lock(1)} | A ROLLBACK TO s | A {lock(1)} | B COMMIT",
    "yugabyte-db#31998": f"A WITH w AS ({FREE}) SELECT * FROM w LIMIT 1 | B {FREE}",
    "yugabyte-db#32001": f"A DECLARE c CURSOR FOR {FREE}; FETCH c | B {FREE}",
    "yugabyte-db#32987": "A SELECT t.id FROM t JOIN u USING (id) FOR UPDATE OF t SKIP LOCKED "
    f"FOR SHARE OF u SKIP LOCKED | B {FREE} | B DELETE FROM u | A COMMIT",
    "cockroach#57031": f"A SELECT FROM t WHERE code = 1 FOR UPDATE | B {lock(1)} | A COMMIT",
    "cockroach#110743": f"A {lock(1, 'SHARE')} | B {lock(1, 'SHARE SKIP LOCKED')} | B {FREE}",
    "cockroach#121917": f"A {lock(1)} "
    "| B SELECT n FROM t WHERE n = 0 LIMIT 1 FOR UPDATE SKIP LOCKED",
    "cockroach#173245": f"A SELECT id FROM t ORDER BY -id LIMIT 1 FOR UPDATE | B {FREE}",
    "tidb#35682": f"A {add(1)} | B SELECT FROM t WHERE code = 1 FOR UPDATE NOWAIT "
    f"| B ROLLBACK TO s; {lock(2)} | A COMMIT | A {FREE}",
    "tidb#69066": "A INSERT INTO keyless VALUES (2); UPDATE keyless SET n = 3 "
    "| B TABLE keyless FOR UPDATE | A COMMIT",
}


@pytest.fixture(scope="module", params=["one", "two"])
def stages(request, second_server):
    """The sessions A and B on local tables, and on those of one or two servers."""
    schema, far = f"locks_{request.param}", second_server.host if request.param == "two" else None
    with Session() as a, Session() as b, Session() as c, Session(far) as d:
        a.run(f"CREATE SCHEMA local_{schema}; SET search_path = local_{schema}; {TABLES}")
        b.run(f"SET search_path = local_{schema}")
        c.attach(schema, os.environ["MARTLET_URL"])
        c.run(TABLES)
        d.attach(schema, os.environ["MARTLET_URL"])
        yield {"A": a, "B": b}, {"A": c, "B": d}


def play(sessions, steps):
    """Returns what happens. `steps` gets the set of waiting sessions, which changes meanwhile."""
    trace, waiting = [], set()

    def run(name, statement):
        assert name not in waiting, trace
        sessions[name].send(statement)
        trace.append(f"{name} {statement}")
        for each in [name, *waiting]:
            session = sessions[each]
            until(lambda session=session: session.has_result(0.05) or session.is_waiting())
            waiting.add(each)
            if session.has_result():
                waiting.remove(each)
                trace.append((each, session.outcome()))

    sessions["A"].run(ROWS)
    for session in sessions.values():
        session.run("BEGIN; SAVEPOINT s")
    try:
        for name, statement in steps(waiting):
            run(name, statement)
    finally:
        for name in sorted(sessions, key=waiting.__contains__):
            run(name, "COMMIT")
    assert holders() == []
    return trace + [sessions["A"].run(f"TABLE {name} ORDER BY 1") for name in ("t", "u", "child")]


@pytest.mark.parametrize("name", HISTORIES)
def test_history(stages, name):
    steps = [step.strip().split(" ", 1) for step in HISTORIES[name].split("|")]
    local, stored = (play(sessions, lambda _: steps) for sessions in stages)
    assert stored == local, "\n".join(map(str, local))


def random_steps(seed, waiting):
    """Only one session waits at a time, because the victim of a deadlock may differ."""
    chance, deleted = random.Random(seed), {"A": set(), "B": set()}
    for _ in range(120):
        name, row = chance.choice(sorted({"A", "B"} - waiting)), chance.randint(1, 3)
        choices = ["SAVEPOINT s", "ROLLBACK TO s", "TABLE t ORDER BY id"]
        choices += [f"{end}; BEGIN; SAVEPOINT s" for end in ("COMMIT", "COMMIT", "ROLLBACK")]
        if not waiting:
            how = chance.choice(["UPDATE", "NO KEY UPDATE", "SHARE", "KEY SHARE"])
            choices += [
                add(row),
                lock(row, how),
                lock(row, f"{how} NOWAIT"),
                f"SELECT id FROM t ORDER BY id LIMIT 2 FOR {how} SKIP LOCKED",
                f"UPDATE t SET n = n + 1 WHERE code = {row} RETURNING n",
                f"INSERT INTO u VALUES ({row}, {row}, 0)",
                f"INSERT INTO u VALUES ({row}, {row}, 0) ON CONFLICT DO NOTHING RETURNING id",
                UPSERT.format(row, chance.choice(["id", "code"])),
                f"DELETE FROM u WHERE id = {row} RETURNING n",
            ] * 2
        statement = chance.choice(choices)
        if "BEGIN" in statement:
            deleted[name].clear()
        elif "DELETE" in statement:
            deleted[name].add(row)
        # A waiter takes a row that is deleted and inserted again for updated.
        # See docs/reference/sql.md.
        if "INSERT" not in statement or row not in deleted[name]:
            yield name, statement


@pytest.mark.parametrize(
    "seed", [*range(3), *(pytest.param(seed, marks=pytest.mark.long) for seed in range(3, 40))]
)
def test_random_history(stages, seed):
    local, stored = (play(each, lambda waiting: random_steps(seed, waiting)) for each in stages)
    assert stored == local, "\n".join(map(str, local))
