"""The anomalies of Kleppmann's Hermitage at each isolation level, with one server and with two.

Each history also runs on a local table, which shows that it does produce its anomaly.
"""

import os
from collections import namedtuple

import pytest
from harness import until
from sessions import LEVELS, Session

# The values that the queries have returned, the transactions without an error, and the last state.
Seen = namedtuple("Seen", "reads committed final")
Case = namedtuple("Case", "prevented_from steps is_anomaly")


def read(condition="true"):
    return f"SELECT v FROM t WHERE {condition} ORDER BY id"


def write(key, value):
    return f"UPDATE t SET v = {value} WHERE id = {key}"


def has_read(value):
    return lambda seen: any(value in values for values in seen.reads)


def all_commit(count):
    return lambda seen: len(seen.committed) == count


A, B, C, COMMIT = 0, 1, 2, "COMMIT"
ONE, TWO, BOTH = read("id = 1"), read("id = 2"), read("id IN (1, 2)")
# The table begins with the rows (1, 10) and (2, 20).
CASES = {
    "G0 write cycle": Case(
        0,
        [(A, write(1, 11)), (B, write(1, 12)), (A, write(2, 21)), (A, COMMIT)]
        + [(B, write(2, 22)), (B, COMMIT)],
        lambda seen: seen.final not in ([11, 21], [12, 22]),
    ),
    "G1a aborted read": Case(
        0, [(A, write(1, 101)), (B, ONE), (A, "ROLLBACK"), (B, ONE), (B, COMMIT)], has_read(101)
    ),
    "G1b intermediate read": Case(
        0,
        [(A, write(1, 101)), (B, ONE), (A, write(1, 11)), (A, COMMIT), (B, ONE), (B, COMMIT)],
        has_read(101),
    ),
    "G1c circular flow": Case(
        0,
        [(A, write(1, 11)), (B, write(2, 22)), (A, TWO), (B, ONE), (A, COMMIT), (B, COMMIT)],
        lambda seen: seen.reads != [[20], [10]],
    ),
    "OTV vanishing transaction": Case(
        0,
        [(A, write(1, 11)), (A, write(2, 19)), (B, write(1, 12)), (A, COMMIT), (C, ONE)]
        + [(B, write(2, 18)), (C, TWO), (B, COMMIT), (C, TWO), (C, ONE), (C, COMMIT)],
        lambda seen: seen.reads not in ([[11], [19], [18], [12]], [[11], [19], [19], [11]]),
    ),
    "PMP changed predicate": Case(
        1,
        [(A, read("v = 30")), (B, "INSERT INTO t VALUES (3, 30)"), (B, COMMIT)]
        + [(A, read("v % 3 = 0")), (A, COMMIT)],
        has_read(30),
    ),
    "PMP in a write": Case(
        1,
        [(A, "UPDATE t SET v = v + 10"), (B, "DELETE FROM t WHERE v = 20"), (A, COMMIT)]
        + [(B, read("v = 20")), (B, COMMIT)],
        has_read(20),
    ),
    "P4 lost update": Case(
        1,
        [(A, ONE), (B, ONE), (A, write(1, 11)), (B, write(1, 11)), (A, COMMIT), (B, COMMIT)],
        all_commit(2),
    ),
    "P4 within a statement": Case(
        0,
        [(A, write(1, "v + 1")), (B, write(1, "v + 1")), (A, COMMIT), (B, COMMIT)],
        lambda seen: seen.final[0] != 10 + len(seen.committed),
    ),
    "P4 with FOR UPDATE": Case(
        0,
        [(A, f"{ONE} FOR UPDATE"), (B, f"{ONE} FOR UPDATE"), (A, write(1, 11)), (A, COMMIT)]
        + [(B, write(1, 11)), (B, COMMIT)],
        lambda seen: len(seen.committed) == 2 and seen.reads == [[10], [10]],
    ),
    "G-single read skew": Case(
        1,
        [(A, ONE), (B, write(1, 12)), (B, write(2, 18)), (B, COMMIT), (A, TWO), (A, COMMIT)],
        has_read(18),
    ),
    "G-single with predicates": Case(
        1,
        [(A, read("v % 5 = 0")), (B, "UPDATE t SET v = 12 WHERE v = 10"), (B, COMMIT)]
        + [(A, read("v % 3 = 0")), (A, COMMIT)],
        has_read(12),
    ),
    "G-single in a write": Case(
        1,
        [(A, ONE), (B, write(1, 12)), (B, write(2, 18)), (B, COMMIT)]
        + [(A, "DELETE FROM t WHERE v = 20"), (A, COMMIT)],
        all_commit(2),
    ),
    "G2-item write skew": Case(
        2,
        [(A, BOTH), (B, BOTH), (A, write(1, 11)), (B, write(2, 21)), (A, COMMIT), (B, COMMIT)],
        all_commit(2),
    ),
    "G2 with predicates": Case(
        2,
        [(A, read("v > 25")), (B, read("v > 25")), (A, "INSERT INTO t VALUES (3, 30)")]
        + [(B, "INSERT INTO t VALUES (4, 42)"), (A, COMMIT), (B, COMMIT)],
        all_commit(2),
    ),
    "G2 with aggregates": Case(
        2,
        [(A, "SELECT sum(v) FROM t"), (B, "SELECT count(*) FROM t WHERE v < 15")]
        + [(A, write(1, 16)), (B, write(2, 0)), (A, COMMIT), (B, COMMIT)],
        all_commit(2),
    ),
    "G2 with a reader": Case(
        2,
        [(A, read()), (B, write(2, "v + 5")), (B, COMMIT), (C, read()), (C, COMMIT)]
        + [(A, write(1, 0)), (A, COMMIT)],
        all_commit(3),
    ),
}


@pytest.fixture(scope="module", params=["local", "one server", "two servers"])
def stage(request, second_server):
    """An observer, and the sessions A, B and C."""
    schema = "hermitage_" + request.param.split()[0]
    far = second_server.host if request.param == "two servers" else None
    with Session() as observer, Session() as a, Session(far) as b, Session() as c:
        if request.param == "local":
            observer.run(f"CREATE SCHEMA {schema}")
        else:
            observer.attach(schema, os.environ["MARTLET_URL"])
        observer.run(f"CREATE TABLE {schema}.t (id int PRIMARY KEY, v int)")
        if far:
            b.attach(schema, os.environ["MARTLET_URL"])
        for session in (observer, a, b, c):
            session.run(f"SET search_path = {schema}")
        yield observer, [a, b, c]


def play(steps, level, observer, sessions):
    reads, failed, running = [], set(), set()

    def has_settled(number):
        """Collects the result of a session. True also while it waits for a lock."""
        session = sessions[number]
        if not session.has_result(0.02):
            return session.is_waiting()
        running.remove(number)
        outcome = session.outcome()
        if isinstance(outcome, str):
            assert outcome == ("25P02" if number in failed else "40001")
            failed.add(number)
        elif outcome:
            reads.append([int(value) for (value,) in outcome])
        return True

    observer.run("DELETE FROM t; INSERT INTO t VALUES (1, 10), (2, 20)")
    used = {number for number, _ in steps}
    for number in used:
        sessions[number].run(f"ROLLBACK; BEGIN ISOLATION LEVEL {level}")
    for number, statement in steps:
        assert number not in running, f"the session waits before {statement}"
        sessions[number].send(statement)
        running.add(number)
        for each in sorted(running, key=lambda each: each != number):
            until(lambda each=each: has_settled(each), pause=0)
    return Seen(reads, used - failed, [int(value) for (value,) in observer.run(read())])


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("name", CASES)
def test_anomaly(stage, name, level):
    observer, sessions = stage
    case = CASES[name]
    seen = play(case.steps, level, observer, sessions)
    assert seen.committed, "every transaction has failed"
    if LEVELS.index(level) >= case.prevented_from:
        assert not case.is_anomaly(seen), seen
    else:
        assert case.is_anomaly(seen), seen
