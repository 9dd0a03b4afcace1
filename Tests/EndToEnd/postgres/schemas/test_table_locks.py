"""Table locks hold on all servers, and no migration loses a write when its lock expires."""

import pytest
from harness import until
from migrating import count_keys, expire_leases, fill
from relay import Relay
from sessions import LEVELS, REFRESH, Session, psql

INSERT = "INSERT INTO t (id, v) VALUES (0, 7)"
WRITES = [INSERT, "UPDATE t SET v = 7 WHERE id = 1", "DELETE FROM t WHERE id = 1"]
TRIGGER = "BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()"
ADD, COPY = "ALTER TABLE t ADD w int", "INSERT INTO u SELECT id, v FROM t"


@pytest.fixture(autouse=True)
def tables(sql, other):
    """`other` returns 55P03 in place of a wait."""
    sql.run("CREATE TABLE t (id int PRIMARY KEY, v int); CREATE TABLE u (id int, v int)")
    sql.run("INSERT INTO t VALUES (1, 1), (2, 2)")
    other.run(f"{REFRESH}; SET lock_timeout = '20ms'")


@pytest.mark.parametrize("level", LEVELS)
def test_statements_that_make_writers_wait(sql, other, level):
    sql.run(f"CREATE INDEX i ON t (v); CREATE TRIGGER g {TRIGGER}")
    sql.run("CREATE VIEW inside AS TABLE t; CREATE VIEW outside AS SELECT EXISTS (TABLE inside)")
    other.run(f"{REFRESH}; CREATE TRIGGER g {TRIGGER}")
    strong = [ADD, "ALTER TABLE t DROP v CASCADE", "ALTER TABLE t RENAME TO n", "TRUNCATE t"]
    strong += ["DROP TABLE t CASCADE", "DROP INDEX i", "CREATE INDEX IF NOT EXISTS i ON t (v)"]
    strong += [f"CREATE TRIGGER h {TRIGGER}", "DROP TRIGGER g ON t", "LOCK t IN SHARE MODE"]
    strong += ["CREATE TABLE n (a int REFERENCES t)", "LOCK u, t", "LOCK outside"]
    weak = ["LOCK t IN SHARE UPDATE EXCLUSIVE MODE", "DROP TRIGGER IF EXISTS h ON t", "ANALYZE t"]
    weak += ["SAVEPOINT s; LOCK t; ROLLBACK TO s", "ALTER TABLE t ALTER v SET STATISTICS 5"]
    weak += ["ALTER TABLE t SET (fillfactor = 50)"]
    for statement in strong + weak:
        sql.run(f"BEGIN ISOLATION LEVEL {level}; {statement}")
        assert len(other.run("TABLE t")) == 2
        assert other.outcome(WRITES[1]) == ("55P03" if statement in strong else []), statement
        sql.run("ROLLBACK")
        other.run(WRITES[1])


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize(
    ("before", "after"),
    [
        (f"{ADD}; {COPY}", "ALTER TABLE t DROP v"),
        (f"{ADD}; SAVEPOINT s; SELECT sum(v) FROM t; ROLLBACK TO s", "ALTER TABLE t DROP v"),
        ("TRUNCATE t", "INSERT INTO t VALUES (5, 5)"),
        (COPY, "DROP TABLE t"),
        (COPY, "TRUNCATE t"),
        (COPY, "ALTER TABLE t DROP v"),
        (COPY, "ALTER TABLE t RENAME TO n; ALTER TABLE u RENAME TO t; DROP TABLE n"),
    ],
)
def test_write_without_the_lock_fails_the_migration(sql, other, level, before, after):
    for write in [*WRITES, None]:
        sql.run(f"BEGIN ISOLATION LEVEL {level}; {before}")
        expire_leases(other)
        other.run(write or "TABLE t")
        assert sql.outcome(f"{after}; COMMIT") == ("40001" if write else [])


@pytest.mark.parametrize(
    ("before", "write", "after", "loses_write"),
    [
        ("SELECT count(*) FROM t", INSERT, "TRUNCATE t", False),
        ("TABLE t; DELETE FROM u", INSERT, "DROP TABLE t", False),
        (f"{COPY} WHERE id > 0", INSERT, "DROP TABLE t", False),
        (COPY, "UPDATE t SET v = v, w = 1", "DROP TABLE t", False),
        (COPY, INSERT, "ALTER TABLE t DROP w", False),
        (COPY, "INSERT INTO t (id) VALUES (0)", "ALTER TABLE t DROP v", False),
        (COPY, INSERT, "LOCK t; SAVEPOINT s; DROP TABLE t; ROLLBACK TO s", False),
        (f"{COPY} WHERE v = 2", WRITES[1], "TRUNCATE t", False),
        (f"{COPY} WHERE id = 1", WRITES[1], "DROP TABLE t", True),
        (f"{COPY} WHERE v = 7", WRITES[1], "TRUNCATE t", True),
        (COPY, INSERT, "ALTER TABLE t RENAME v TO x; ALTER TABLE t DROP x", True),
        ("CREATE TABLE n AS SELECT sum(v) FROM t", WRITES[1], "TRUNCATE t", True),
        ("CREATE TEMP TABLE n AS TABLE t", INSERT, "TRUNCATE t; INSERT INTO t TABLE n", True),
        (f"{COPY} WHERE id > 5; " * 9 + COPY, INSERT, "DROP TABLE t", True),
    ],
)
def test_read_without_the_lock_fails_only_for_a_loss(sql, other, before, write, after, loses_write):
    sql.run(f"{ADD}; CREATE INDEX ON t (v)")
    sql.run(f"BEGIN; {before}")
    other.run(f"{REFRESH}; {write}")
    assert sql.outcome(f"{after}; COMMIT") == ("40001" if loses_write else [])


def test_renamed_large_table_is_still_watched(sql, other):
    fill(sql.run, "t", "n + 2, n", 5100)
    sql.run("BEGIN; ALTER TABLE t RENAME TO n; SELECT count(*) FROM n")
    assert other.outcome(INSERT) == "55P03"
    expire_leases(other)
    other.run(INSERT)
    assert "LOCK TABLE" in sql.error("DROP TABLE n; COMMIT").hint


def test_read_before_a_harmless_change_is_no_conflict(sql, other):
    sql.run("BEGIN; TABLE t")
    other.run(INSERT)
    sql.run(f"ALTER TABLE t DROP v; {ADD}; ALTER TABLE t RENAME TO n; COMMIT")
    assert len(sql.run("TABLE n")) == 3


@pytest.mark.parametrize("work", ["INSERT INTO u VALUES (1)", "LOCK t", ADD])
def test_two_holders_do_not_both_commit(sql, other, work):
    sql.run("BEGIN; LOCK t")
    expire_leases(other)
    other.run("BEGIN; LOCK t; INSERT INTO u VALUES (2); COMMIT")
    assert sql.outcome(f"{work}; COMMIT") == "40001"
    assert sql.run("SELECT id FROM u") == [("2",)]


def test_expired_migration_does_not_break_the_next_lock(sql, other):
    sql.run(f"BEGIN; {ADD}")
    expire_leases(other)
    other.run(f"BEGIN; LOCK t; {INSERT}")
    assert (sql.outcome("COMMIT"), other.outcome("COMMIT")) == ("40001", [])


@pytest.mark.long
def test_idle_lock_expires(sql, other, schema):
    sql.run(f"BEGIN; {ADD}; UPDATE t SET w = v")
    until(lambda: count_keys(f"{schema}/.guards/t/") == 0)
    other.run(INSERT)
    assert sql.outcome("ALTER TABLE t DROP v; COMMIT") == "40001"


@pytest.mark.parametrize("level", LEVELS)
def test_next_holder_sees_the_writes_of_the_last(sql, rival, level):
    count = "INSERT INTO t SELECT max(id) + 1 FROM t"
    begin = f"BEGIN ISOLATION LEVEL {level}; LOCK u; LOCK t IN SHARE MODE"
    rival.run("BEGIN; LOCK t IN SHARE MODE")
    assert sql.outcome(f"{begin} NOWAIT") == "55P03"
    sql.run("ROLLBACK")
    rival.run(f"COMMIT; {begin}")
    sql.send(f"{begin}; {count}; COMMIT")
    rival.run(f"{count}; COMMIT")
    assert (sql.outcome(), sql.value("SELECT max(id) FROM t")) == ([], "4")


@pytest.mark.parametrize("level", LEVELS)
def test_commit_after_one_lock_obeys_the_next(sql, other, proxy, level):
    def lock(relay):
        other.run("BEGIN; LOCK t")
        relay.forward()

    sql.run(f"BEGIN ISOLATION LEVEL {level}; TABLE t; SET LOCAL lock_timeout = 1")
    other.run("BEGIN; LOCK t; COMMIT")
    sql.run(INSERT)
    proxy.spares_reads, proxy.faults = True, [lock]
    assert sql.outcome("COMMIT") == "40001"


@pytest.mark.parametrize(("change", "is_long"), [(ADD, False), (f"{ADD}; TABLE t", True)])
def test_only_a_long_commit_prolongs_its_lease(sql, proxy, change, is_long):
    proxy.faults += [Relay.forward] * 100
    sql.run(change)
    assert any(b'"ttl_seconds":120' in body for _, _, body, _ in proxy.disturbed) == is_long


def test_waiter_for_a_table_frees_its_rows(sql, other):
    sql.run(f"BEGIN; {WRITES[1]}")
    other.run("RESET lock_timeout; BEGIN; LOCK t")
    sql.send("LOCK t; COMMIT")
    other.run("UPDATE t SET v = 3; COMMIT")
    assert sql.outcome() == "40001"


def test_lock_ends_with_its_session(sql, other, schema):
    with Session() as holder:
        holder.run(f"BEGIN; LOCK {schema}.t")
    sql.run("TABLE t")
    assert other.outcome(INSERT) == []


def test_disabled_trigger_allows_readers(sql, peer, other):
    sql.run("BEGIN; ALTER TABLE t DISABLE TRIGGER USER")
    assert len(peer.run("SET lock_timeout = 1; TABLE t")) == 2
    assert other.outcome(INSERT) == "55P03"


def test_copy_in_parts_under_a_lock(sql, schema):
    copy = "SET martlet.batch_rows = 2; COPY t (id) FROM STDIN;\n3\n4\n5\n6\n7\n\\.\n"
    psql(f"BEGIN; LOCK t; TABLE t; {copy} {COPY}; COMMIT", schema, "-v", "ON_ERROR_STOP=1")
    assert len(sql.run("TABLE u")) == 7


def test_lock_needs_a_block_and_privileges(sql, schema):
    assert sql.outcome("LOCK t") == "25P01"
    sql.run(f"CREATE ROLE {schema}; GRANT ALL ON SCHEMA {schema} TO PUBLIC")
    sql.run(f"GRANT SELECT ON t TO PUBLIC; SET ROLE {schema}; CREATE VIEW own AS TABLE t")
    for name in ("t", "own"):
        assert sql.outcome(f"LOCK {name} IN ACCESS SHARE MODE; SELECT") == [()]
        assert sql.outcome(f"LOCK {name} IN SHARE MODE; SELECT") == "42501"
