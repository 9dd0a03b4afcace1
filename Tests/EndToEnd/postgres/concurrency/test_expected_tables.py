"""An update compares the guard of a table without a key in advance, for the insert after it."""

import pytest
from sessions import REFRESH

UPDATE = "BEGIN; UPDATE t SET v = v + 1 WHERE id = 1"
APPEND = "INSERT INTO log VALUES (1)"
LOCK = "BEGIN; LOCK log IN SHARE MODE"


@pytest.fixture(autouse=True)
def tables(sql, other):
    sql.run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0)")
    sql.run("CREATE TABLE log (v int)")
    other.run(REFRESH)
    for _ in range(2):
        sql.run(f"{UPDATE}; {APPEND}; COMMIT")


def test_lock_after_the_insert_fails_it(sql, other):
    sql.run(f"{UPDATE}; {APPEND}")
    other.run(f"{LOCK}; COMMIT")
    assert sql.outcome("COMMIT") == "40001"


def test_insert_does_not_pass_a_lock_after_the_update(sql, other):
    """History: (1) B compares a guard in advance; (2) A locks that table; (3) B inserts a row
    without waiting. B's commit then returns 40001, as if the insert had come first."""
    sql.run(f"SET lock_timeout = 20; {UPDATE}")
    other.run(LOCK)
    assert sql.outcome(f"{APPEND}; COMMIT") in ("40001", "55P03")


def test_lock_before_the_transaction_fails_nothing(sql, rival):
    """If its comparison in advance fails, a session must not wait for a table that it may never
    write. So it forgets the expected tables, and repeats its request without them."""
    rival.run(f"{LOCK}; COMMIT")
    sql.run(f"{UPDATE}; {APPEND}; COMMIT")


def test_lock_a_second_before_the_insert_fails_nothing(sql, other):
    sql.run(UPDATE)
    other.run(f"{LOCK}; COMMIT")
    sql.run(f"SELECT pg_sleep(1); {APPEND}; COMMIT")


def test_only_the_insert_waits_for_its_table(sql, other):
    sql.run(f"SET lock_timeout = 20; {UPDATE}")
    other.run(LOCK)
    sql.run(f"COMMIT; {UPDATE}")
    assert sql.outcome(APPEND) == "55P03"


@pytest.mark.parametrize("end", ["COMMIT", "ROLLBACK"])
def test_lock_of_the_same_server_only_delays_the_insert(sql, peer, end):
    """A session must not get 40001 because of a lock of its own server. So each lease is announced
    through PostgreSQL's queue of cache invalidations, before its local lock ends. A transaction
    that has received an announcement, or has lost messages of that queue, reads the guard."""
    sql.run(UPDATE)
    peer.run(LOCK)
    assert peer.blocks(sql, f"{APPEND}; COMMIT")
    peer.run(end)
    assert sql.outcome() == []


@pytest.mark.parametrize("holder", ["LOCK log", "TRUNCATE log", "ALTER TABLE log ADD w int"])
def test_undone_lock_of_the_same_server_fails_nothing(sql, peer, holder):
    sql.run(UPDATE)
    peer.run(f"BEGIN; {holder}; ROLLBACK")
    sql.run(f"{APPEND}; COMMIT")
    sql.run(f"{UPDATE}; SAVEPOINT s; {holder}; ROLLBACK TO s; {APPEND}; COMMIT")
