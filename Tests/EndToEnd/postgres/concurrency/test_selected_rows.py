"""A FOR clause locks its rows with few requests, and locks the same rows as in a local table."""

from collections.abc import Iterator
from http.server import ThreadingHTTPServer

import pytest
from relay import count_requests
from sessions import LEVELS, REFRESH, Session, holders

ROWS = 300
TABLES = f"""
CREATE TABLE t (id int PRIMARY KEY, n int); CREATE TABLE u (id int PRIMARY KEY, n int);
INSERT INTO t SELECT generate_series(1, {ROWS}), 0; INSERT INTO u TABLE t
"""
ALL = "SELECT id FROM t ORDER BY id"
JOIN = "SELECT t.id FROM t JOIN u ON u.id = t.id ORDER BY t.id"
MODES = ["UPDATE", "NO KEY UPDATE", "SHARE", "KEY SHARE"]
#: Statements that lock at least 100 rows.
MANY = [
    *(f"{ALL} FOR {mode}" for mode in MODES),
    *(f"{ALL} FOR UPDATE {policy}" for policy in ("NOWAIT", "SKIP LOCKED")),
    "SELECT id FROM t ORDER BY n, -id LIMIT 100 OFFSET 7 FOR UPDATE",
    f"{ALL} LIMIT 100 FOR SHARE SKIP LOCKED",
    f"{ALL} FETCH FIRST 100 ROWS WITH TIES FOR UPDATE",
    f"{JOIN} LIMIT 120 FOR UPDATE",
    f"{JOIN} FOR SHARE OF t FOR UPDATE OF u SKIP LOCKED",
    "SELECT a.id FROM t a JOIN t b ON b.id = a.id / 2 ORDER BY 1 LIMIT 150 FOR UPDATE",
    f"SELECT count(*) FROM ({ALL} LIMIT 100 FOR UPDATE) s",
    f"SELECT id FROM ({ALL} FOR UPDATE) s ORDER BY -id LIMIT 1",
    f"WITH w AS ({ALL} LIMIT 100 FOR UPDATE) TABLE w",
    f"SELECT ARRAY({ALL} LIMIT 100 FOR UPDATE)",
    f"UPDATE t SET n = 1 WHERE id IN ({ALL} LIMIT 100 FOR UPDATE SKIP LOCKED)",
    f"WITH w AS ({ALL} LIMIT 100 FOR UPDATE) DELETE FROM t USING w WHERE t.id = w.id",
    f"DECLARE c CURSOR FOR {ALL} FOR UPDATE; FETCH 3 c; MOVE 90 c; FETCH 20 c",
    f"DECLARE c CURSOR FOR {ALL} LIMIT 60 OFFSET 70 FOR UPDATE; FETCH 5 c; FETCH 30 c",
]
#: It strengthens the locks of its writes. A local FOR KEY SHARE SKIP LOCKED would wait for those.
REWRITTEN = f"UPDATE t SET n = 1 WHERE id > 100; {ALL} FOR UPDATE"
#: Statements that end before their clause has returned all its rows.
FEW = [
    f"SELECT id FROM ({ALL} FOR UPDATE) s LIMIT 4",
    f"SELECT id FROM ({ALL} LIMIT 50 FOR UPDATE) s WHERE id + 0 > 2 LIMIT 3",
    f"WITH w AS ({ALL} FOR UPDATE) SELECT id FROM w LIMIT 4",
    f"WITH w AS ({ALL} FOR UPDATE) SELECT id, CASE WHEN id < 0 THEN (SELECT count(*) FROM w) END "
    "FROM w LIMIT 4",
    f"SELECT EXISTS ({ALL} FOR UPDATE)",
    f"SELECT 5 > ALL ({ALL} FOR UPDATE)",
    f"DECLARE c CURSOR FOR SELECT -id FROM ({ALL} FOR UPDATE) s; FETCH 4 c",
    f"DO $$DECLARE i int; BEGIN {ALL} INTO i FOR UPDATE; END$$",
    "SELECT ARRAY(SELECT id FROM t WHERE id > k AND id < k + 6 ORDER BY id LIMIT m FOR UPDATE) "
    "FROM (VALUES (10, 9), (20, 3), (30, 0), (40, 5), (50, 9)) v (k, m)",
]


@pytest.fixture(autouse=True)
def tables(sql: Session, other: Session) -> None:
    sql.run(TABLES)
    other.run(REFRESH)


@pytest.fixture
def local(schema: str) -> Iterator[tuple[Session, Session]]:
    """Two sessions with the same tables as local ones."""
    with Session() as first, Session() as second:
        for session in (first, second):
            session.run(f"SET search_path = local_{schema}")
        first.run(f"CREATE SCHEMA local_{schema}; {TABLES}")
        yield first, second


def locked(observer: Session, table: str = "t", mode: str = "UPDATE") -> list[int]:
    """The rows that the observer cannot lock."""
    query = f"SELECT id FROM {table}"
    rows = set(observer.run(query)) - set(observer.run(f"{query} FOR {mode} SKIP LOCKED"))
    return sorted(int(number) for (number,) in rows)


def effects(session: Session, observer: Session, statement: str) -> object:
    result = session.run(f"BEGIN; {statement}")
    locks = [locked(observer, table, mode) for table in "tu" for mode in ("UPDATE", "KEY SHARE")]
    session.run("ROLLBACK")
    return result, locks


def test_statements_lock_the_rows_of_a_local_table(
    sql: Session, rival: Session, local: tuple[Session, Session]
) -> None:
    for statement in MANY + FEW:
        assert effects(sql, rival, statement) == effects(*local, statement), statement


@pytest.mark.parametrize("level", LEVELS[:2])
def test_many_rows_take_few_locking_requests(
    sql: Session, proxy: ThreadingHTTPServer, level: str
) -> None:
    for statement in [*MANY, REWRITTEN]:
        count_requests(proxy, sql, f"BEGIN ISOLATION LEVEL {level}; {statement}; ROLLBACK")
        assert 0 < sum(b'"lock"' in call[2] for call in proxy.disturbed) <= 6, statement


def test_written_rows_exclude_the_sharers_of_their_keys(sql: Session, rival: Session) -> None:
    sql.run(f"BEGIN; {REWRITTEN}")
    assert len(locked(rival, mode="KEY SHARE")) == ROWS


def test_busy_rows_are_skipped_together(
    sql: Session, rival: Session, proxy: ThreadingHTTPServer
) -> None:
    rival.run("BEGIN; SELECT FROM t WHERE id <= 100 OR id % 2 = 0 FOR SHARE")
    take = f"{ALL} LIMIT 40 FOR UPDATE SKIP LOCKED"
    assert count_requests(proxy, sql, f"BEGIN; {take}") < 20
    assert sql.run(take) == [(str(number),) for number in range(101, 180, 2)]
    rival.run("ROLLBACK")
    assert locked(rival) == list(range(101, 180, 2))


def test_join_skips_the_rows_of_a_local_one(
    sql: Session, rival: Session, local: tuple[Session, Session]
) -> None:
    def skip(session: Session, holder: Session) -> object:
        holder.run("BEGIN; SELECT FROM t WHERE id IN (4, 9) FOR UPDATE")
        holder.run("SELECT FROM u WHERE id IN (6, 9, 10) FOR UPDATE")
        rows = session.run(f"BEGIN; {JOIN} LIMIT 20 FOR UPDATE SKIP LOCKED")
        holder.run("ROLLBACK")
        return rows, locked(holder), locked(holder, "u")

    assert skip(sql, rival) == skip(*local)


def test_nowait_fails_and_keeps_no_row(sql: Session, rival: Session) -> None:
    rival.run("BEGIN; SELECT FROM t WHERE id = 200 FOR UPDATE")
    assert len(sql.run(f"{ALL} LIMIT 199 FOR UPDATE NOWAIT")) == 199
    sql.run("BEGIN; SELECT FROM t WHERE id = 7 FOR UPDATE; SAVEPOINT s")
    assert sql.outcome(f"{ALL} FOR UPDATE NOWAIT") == "55P03"
    sql.run("ROLLBACK TO s")
    assert locked(rival) == [7]


@pytest.mark.parametrize(("query", "table"), [(ALL, "t"), (JOIN, "t"), (JOIN, "u")])
def test_clause_waits_without_the_later_rows(
    sql: Session, rival: Session, query: str, table: str
) -> None:
    """History: (1) A has row 100; (2) B locks the rows around it, and waits; (3) A needs row 101.
    So B keeps only the rows before the first busy one."""
    sql.run(f"BEGIN; UPDATE {table} SET n = 1 WHERE id = 100")
    assert sql.blocks(rival, f"BEGIN; {query} FOR UPDATE")
    assert locked(sql) == list(range(1, 100 + (table == "u")))
    assert locked(sql, "u") == (list(range(1, 100)) if query == JOIN else [])
    sql.run("COMMIT")
    assert len(rival.receive()) == ROWS


@pytest.mark.parametrize("mode", MODES)
def test_changed_rows_are_checked_again(
    sql: Session, rival: Session, local: tuple[Session, Session], mode: str
) -> None:
    def select(session: Session, writer: Session) -> object:
        writer.run("BEGIN; SELECT FROM t WHERE id = 1 FOR UPDATE; DELETE FROM t WHERE id % 7 = 0")
        if mode != "KEY SHARE":
            writer.run("UPDATE t SET n = id % 3 WHERE id > 1")
        query = f"SELECT * FROM t WHERE n < 2 ORDER BY id LIMIT 50 FOR {mode}"
        assert writer.blocks(session, f"BEGIN; {query}")
        writer.run("COMMIT")
        rows = session.receive()
        assert not session.blocks(writer, "INSERT INTO t VALUES (7, 0)")
        return rows, writer.receive(), locked(writer)

    assert select(sql, rival) == select(*local)


def test_snapshot_refuses_a_changed_row(sql: Session, rival: Session) -> None:
    sql.run(f"BEGIN ISOLATION LEVEL {LEVELS[1]}; {ALL}")
    rival.run("UPDATE t SET n = 1 WHERE id = 100")
    assert len(sql.run(f"{ALL} LIMIT 99 FOR UPDATE")) == 99
    assert sql.outcome(f"{ALL} FOR UPDATE") == "40001"


@pytest.mark.parametrize(
    "query",
    [
        "SELECT pg_advisory_xact_lock(id) FROM t FOR UPDATE",
        f"SELECT pg_advisory_xact_lock(id) FROM ({ALL} FOR UPDATE) s",
    ],
)
def test_function_waits_without_the_later_rows(sql: Session, peer: Session, query: str) -> None:
    sql.run("BEGIN; SELECT pg_advisory_xact_lock(5)")
    assert sql.blocks(peer, query)
    assert locked(sql) == list(range(1, 5 if query.endswith("UPDATE") else 6))
    sql.run("COMMIT")
    assert len(peer.receive()) == ROWS


def test_rows_that_were_locked_together_have_mirrors(sql: Session, peer: Session) -> None:
    sql.run(f"BEGIN; {ALL} FOR SHARE")
    assert sql.blocks(peer, f"DELETE FROM t WHERE id = {ROWS}")
    assert [each["key_count"] for each in holders() if "waits_for" not in each] == [ROWS]
    count = f"SELECT count(*) FROM pg_locks WHERE pid = {sql.pid} AND locktype = 'advisory'"
    assert sql.value(count) == str(ROWS)
    sql.run("COMMIT")
    peer.receive()


@pytest.mark.usefixtures("lost_locks")
def test_rows_stay_locked_on_their_server_without_the_cluster(sql: Session, peer: Session) -> None:
    assert len(sql.run(f"BEGIN; {ALL} LIMIT 20 FOR UPDATE")) == 20
    assert locked(peer) == list(range(1, 21))
    sql.run("COMMIT")
