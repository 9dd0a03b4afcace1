"""Row locks and snapshots of concurrent sessions."""

import pytest
from migrating import expire_leases


@pytest.fixture(autouse=True)
def tables(sql):
    sql.run("CREATE TABLE t (id int PRIMARY KEY, n int); CREATE TABLE log (n int UNIQUE)")
    sql.run("INSERT INTO t SELECT generate_series(1, 200), 0")


@pytest.mark.parametrize("time", ["BEFORE", "AFTER"])
@pytest.mark.parametrize(
    ("statement", "seen"),
    [
        ("DELETE FROM t WHERE id = 1", "{0}"),
        ("UPDATE t SET n = n + 1 WHERE id = 1", "{0,1}"),
        ("UPDATE t SET n = n + 1 WHERE id = 1 AND n = 0", "{0}"),
        ("UPDATE t SET n = n + i FROM generate_series(1, 1) i WHERE id = i", "{0,1}"),
    ],
)
def test_trigger_sees_the_row_after_the_wait(sql, peer, time, statement, seen):
    sql.run(
        "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql "
        "AS 'BEGIN INSERT INTO log VALUES (OLD.n); RETURN coalesce(NEW, OLD); END'; "
        f"CREATE TRIGGER note {time} UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION note()"
    )
    sql.run(f"BEGIN; {statement}")
    assert sql.blocks(peer, statement)
    sql.run("COMMIT")
    peer.receive()
    assert sql.value("SELECT array_agg(n ORDER BY n) FROM log") == seen


def test_every_selected_row_is_locked(sql, peer):
    take = "SELECT id FROM t ORDER BY id LIMIT 100 FOR UPDATE SKIP LOCKED"
    first = sql.run(f"BEGIN; INSERT INTO log SELECT generate_series(1, 70); {take}")
    assert len({*first, *peer.run(take)}) == 200


def test_large_write_waits_for_a_locked_row(sql, peer):
    sql.run("BEGIN; UPDATE t SET n = 1 WHERE id = 200")
    assert sql.blocks(peer, "UPDATE t SET n = n + 1")
    sql.run("COMMIT")
    peer.receive()
    assert sql.value("SELECT sum(n) FROM t") == "201"


def test_insert_that_does_nothing_keeps_no_lock(sql, peer):
    ensure = "INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING"
    sql.run(f"BEGIN; {ensure}")
    assert not sql.blocks(peer, ensure)


@pytest.mark.parametrize(
    "take", ["SELECT n FROM t WHERE id = 1 FOR UPDATE", "UPDATE t SET n = n + 1 WHERE id = 1"]
)
@pytest.mark.usefixtures("lost_locks")
def test_duplicate_after_a_lost_lock_can_be_repeated(sql, other, take):
    sql.run(f"BEGIN; {take}")
    other.run(f"{take}; INSERT INTO log VALUES (1)")
    assert sql.error("INSERT INTO log VALUES (1)").state == "40001"
    assert sql.error(f"ROLLBACK; {take}; INSERT INTO log VALUES (1)").state == "23505"


@pytest.mark.parametrize("first", ["TABLE log", "CREATE INDEX ON log (n)"])
def test_migration_conflicts_only_with_later_writes(sql, other, first):
    sql.run(f"BEGIN; {first}; CREATE INDEX ON t (n)")
    expire_leases(other)
    other.run("UPDATE t SET n = 1 WHERE id = 1")
    assert sql.error("COMMIT").state == "40001"
    sql.run(f"BEGIN; {first}")
    other.run("UPDATE t SET n = 2 WHERE id = 1")
    sql.run("CREATE INDEX ON t (n); UPDATE t SET n = 3 WHERE id = 1; COMMIT")
    assert sql.run("SELECT martlet.check('t')") == []


def test_snapshot_begins_with_the_first_query(sql, peer):
    sql.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    peer.run("INSERT INTO log VALUES (1)")
    assert sql.run("TABLE log") == []


def test_imported_snapshot_is_refused(sql, peer):
    name = sql.value("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_export_snapshot()")
    peer.run(f"BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '{name}'")
    assert peer.run("SELECT FROM pg_class LIMIT 1")
    assert peer.error("TABLE log").state == "0A000"
    assert peer.run("ROLLBACK; TABLE log") == []
