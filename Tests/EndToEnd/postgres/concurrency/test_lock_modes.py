"""Lost locks of FOR clauses and parents, the number of requests, and nodes without lock modes."""

import pytest
from relay import count_requests
from sessions import LEVELS, REFRESH, holders, request

TABLES = """
CREATE TABLE folders (id int PRIMARY KEY, n int);
INSERT INTO folders SELECT generate_series(1, 3), 0;
CREATE TABLE files (id int PRIMARY KEY, folder int REFERENCES folders ON DELETE CASCADE)
"""
LOCK, FILE = "SELECT FROM folders WHERE id = 1 FOR UPDATE", "INSERT INTO files VALUES (1, 1)"
DELETE = "DELETE FROM folders WHERE id = 1"


@pytest.fixture(autouse=True)
def tables(sql, other):
    sql.run(TABLES)
    other.run(REFRESH)


def add(row):
    return f"UPDATE folders SET n = n + 1 WHERE id = {row}"


def copy(table, first, last):
    return f"COPY {table} FROM PROGRAM 'seq {first} {last} | sed p | paste - -'"


def lose_locks(proxy):
    """Ends the only open transaction, and lets its next request find it expired."""

    def expire(relay):
        if holder["txn_id"] in relay.path:
            relay.close_connection = False
            relay.answer(410, b'{"code":"txn_expired"}')
        else:
            proxy.faults.append(expire)
            relay.forward()

    (holder,) = holders()
    assert request("POST", f"/v1/txns/{holder['txn_id']}/rollback").status == 200
    proxy.faults.append(expire)


@pytest.mark.parametrize("rest", [DELETE, "SELECT"])
def test_lost_lock_of_a_clause_fails_the_commit(sql, other, proxy, rest):
    sql.run(f"BEGIN; {LOCK}; TABLE files")
    lose_locks(proxy)
    other.run(FILE)
    assert sql.outcome(f"{rest}; COMMIT") == "40001"
    assert other.value("SELECT count(*) FROM files") == "1"


def test_clause_that_was_rolled_back_does_not_count(sql, proxy):
    sql.run(f"BEGIN; {add(2)}; SAVEPOINT s; {LOCK}; ROLLBACK TO s")
    lose_locks(proxy)
    assert sql.outcome("COMMIT") == []


def test_commit_locks_a_lost_parent_again(sql, other, proxy):
    """History: (1) B adds a file, and loses the lock of its folder; (2) A locks the folder, and
    sees no files; (3) B commits; (4) A deletes both. So a commit locks its lost parents again."""
    sql.run(f"BEGIN; {FILE}")
    lose_locks(proxy)
    other.run(f"BEGIN; {LOCK}")
    assert other.blocks(sql, "COMMIT")
    other.run(f"{DELETE}; COMMIT")
    assert sql.outcome() == "40001"


@pytest.mark.parametrize(
    ("rows", "rest", "outcome"),
    [
        (2_010, DELETE, "40001"),
        (2_010, "SELECT FROM folders WHERE id = 2010 FOR UPDATE NOWAIT", []),
        pytest.param(13_000, add(1), [], marks=pytest.mark.long),
    ],
)
def test_commit_locks_the_parents_beyond_the_limit(sql, other, rows, rest, outcome):
    sql.run(copy("folders", 4, rows))
    sql.run(f"BEGIN; {copy('files', 2, rows)}; {FILE}")
    other.run(f"BEGIN; {LOCK}")
    assert other.blocks(sql, "COMMIT")
    other.run(f"{rest}; COMMIT")
    assert sql.outcome() == outcome


@pytest.mark.parametrize("part", [1_000, 2_080])
def test_part_of_a_copy_waits_for_a_late_parent(sql, other, part):
    sql.run(copy("folders", 4, 2_100))
    sql.run(f"SET martlet.batch_rows = {part}")
    other.run("BEGIN; SELECT FROM folders WHERE id = 2050 FOR UPDATE")
    assert other.blocks(sql, copy("files", 1, 2_100))
    # No search for deadlocks would see a wait for the transaction around the part.
    assert len(holders()) == 2
    other.run("ROLLBACK")
    assert sql.outcome() == []


@pytest.mark.parametrize(
    ("part", "obstacle"),
    [
        (2, "INSERT INTO files VALUES (4, NULL)"),
        (2_010, "SELECT FROM folders WHERE id = 2005 FOR UPDATE"),
    ],
    ids=["new key", "late parent"],
)
@pytest.mark.parametrize("is_victim", [False, True])
def test_deadlock_with_the_part_of_a_copy_is_detected(sql, other, part, obstacle, is_victim):
    sql.run(copy("folders", 4, part + 2))
    sql.run(f"SET martlet.batch_rows = {part}")
    survivor, victim = (other, sql) if is_victim else (sql, other)
    for session in (survivor, victim):
        # The victim is the younger one, and ages count in milliseconds.
        session.run(f"BEGIN; {LOCK if session is sql else obstacle}; SELECT pg_sleep(0.002)")
    assert other.blocks(sql, copy("files", 1, part + 2))
    other.send(add(1))
    assert (victim.outcome(), survivor.outcome()) == ("40P01", [])
    survivor.run("COMMIT")
    assert is_victim or sql.value("SELECT count(*) FROM files") == str(part + 2)


def test_part_of_a_copy_obeys_the_lock_timeout(sql, other):
    other.run("BEGIN; INSERT INTO files VALUES (2, NULL)")
    sql.run(f"SET martlet.batch_rows = 1; BEGIN; {LOCK}; SET lock_timeout = 50")
    assert sql.outcome(copy("files", 1, 3)) == "55P03"
    other.run("ROLLBACK")


def test_part_of_a_copy_frees_its_rows_for_the_holder_of_a_table(sql, other):
    sql.run(f"SET martlet.batch_rows = 2; BEGIN; {LOCK}")
    other.run("BEGIN; LOCK TABLE files")
    assert sql.blocks(other, add(1))
    sql.send(copy("files", 2, 3))
    assert other.outcome() == []
    other.run("COMMIT")
    assert sql.outcome() == "40001"


def test_update_of_a_parent_costs_no_lock_of_a_clause(sql, other):
    sql.run(f"BEGIN ISOLATION LEVEL SERIALIZABLE; {LOCK}; INSERT INTO files VALUES (1, 2)")
    other.run(add(2))
    assert sql.outcome("COMMIT") == []


def test_tpc_b_takes_four_requests(sql, proxy):
    sql.run(f"CREATE TABLE history (n int); {add(1)}; UPDATE counter SET n = 1 WHERE id = 1")
    transaction = (
        f"BEGIN; {add(1)}; SELECT n FROM folders WHERE id = 1; {add(2)}; "
        "UPDATE counter SET n = 2 WHERE id = 1; INSERT INTO history VALUES (1); COMMIT"
    )
    sql.run(transaction)
    # A transaction that stalls for a second takes one more.
    assert min(count_requests(proxy, sql, transaction) for _ in range(5)) == 4


@pytest.mark.parametrize(
    "statement",
    [
        "INSERT INTO files VALUES " + ", ".join(f"({n}, {n})" for n in range(101, 201)),
        "INSERT INTO files SELECT n, n FROM generate_series(101, 200) n",
        "UPDATE files SET folder = id",
        f"BEGIN ISOLATION LEVEL {LEVELS[1]}; UPDATE files SET folder = id; COMMIT",
        "UPDATE files SET folder = id, origin = id + 100",
    ],
    ids=["values", "select", "update", "snapshot", "two keys"],
)
def test_parents_of_a_statement_are_locked_together(sql, proxy, statement):
    sql.run("ALTER TABLE files ADD origin int REFERENCES folders")
    sql.run(f"{copy('folders', 4, 200)}; INSERT INTO files SELECT generate_series(1, 100)")
    assert count_requests(proxy, sql, statement) <= 15


def test_requests_of_an_insert_beyond_the_limit_of_parents(sql, proxy):
    sql.run(copy("folders", 4, 2_500))
    insert = "INSERT INTO files SELECT n, n FROM generate_series(1, 2500) n"
    assert count_requests(proxy, sql, insert) <= 25


def test_first_orphan_of_a_statement_is_reported(sql):
    sql.run("ALTER TABLE files ADD origin int REFERENCES folders")
    error = sql.error("INSERT INTO files VALUES (1, 1, 1), (2, 2, 2), (3, 3, 8), (4, 9, 3)")
    assert "Key (origin)=(8) is not present" in str(error)


@pytest.mark.parametrize("rows", ["(2, 2, NULL), (3, 3, NULL)", "(2, 4, 2), (3, 3, NULL)"])
def test_statement_waits_without_the_parents_of_later_rows(sql, other, rival, rows):
    sql.run("ALTER TABLE files ADD origin int REFERENCES folders; INSERT INTO folders VALUES (4)")
    other.run(REFRESH)
    rival.run("BEGIN; SELECT FROM folders WHERE id = 2 FOR UPDATE")
    assert rival.blocks(sql, f"INSERT INTO files VALUES (1, 1, NULL), {rows}")
    rival.run("SELECT FROM folders WHERE id = 3 FOR UPDATE NOWAIT")
    rival.run("DELETE FROM folders WHERE id = 3; COMMIT")
    assert sql.outcome() == "23503"


def test_trigger_runs_without_the_parents_of_later_rows(sql, peer):
    sql.run(
        "CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql "
        "AS 'BEGIN PERFORM pg_advisory_xact_lock(NEW.id); RETURN NULL; END'; "
        "CREATE TRIGGER pause AFTER INSERT ON files FOR EACH ROW EXECUTE FUNCTION pause()"
    )
    peer.run("BEGIN; SELECT pg_advisory_xact_lock(2)")
    assert peer.blocks(sql, "INSERT INTO files VALUES (1, 1), (2, 2), (3, 3)")
    assert peer.run("SELECT id FROM folders FOR UPDATE SKIP LOCKED") == [("3",)]
    peer.run("ROLLBACK")
    assert sql.outcome() == []


def test_update_locks_only_new_parents(sql, other):
    sql.run("INSERT INTO files VALUES (1, 1), (2, 1), (3, 1), (4, 1)")
    sql.run("BEGIN; UPDATE files SET folder = greatest(1, id - 1)")
    assert other.run("SELECT id FROM folders FOR UPDATE SKIP LOCKED") == [("1",)]
    sql.run("COMMIT")


def test_locked_row_of_a_changed_table_is_not_returned(sql, other):
    sql.run(add(1))
    other.run("ALTER TABLE folders ALTER n TYPE bigint USING 7")
    assert sql.outcome(f"BEGIN; {add(1)}") == "40001"


def test_changed_keys_are_locked_together(sql, proxy):
    sql.run("INSERT INTO counter SELECT generate_series(2, 200)")
    assert count_requests(proxy, sql, "UPDATE counter SET id = -id") < 10


@pytest.mark.usefixtures("lost_locks")
def test_large_commit_finds_a_key_that_was_taken(sql, other):
    for rows, outcome in ((1100, "40001"), (1099, [])):
        sql.run(f"BEGIN ISOLATION LEVEL {LEVELS[1]}; {copy('folders', 4, rows)}")
        other.run("INSERT INTO folders VALUES (1100) ON CONFLICT DO NOTHING")
        assert sql.outcome("COMMIT") == outcome


@pytest.mark.parametrize("rows", [5, pytest.param(12_000, marks=pytest.mark.long)])
def test_commit_of_a_lone_copy_reports_its_duplicate(sql, rows):
    assert "Key (id)=(3) already exists" in str(sql.error(copy("folders", 3, rows)))
    assert sql.outcome(f"BEGIN; {copy('folders', 3, rows)}") == "23505"


@pytest.mark.long
def test_requests_of_a_large_copy(sql, proxy):
    rows = 30_000
    sql.run("CREATE INDEX ON files (folder)")
    assert count_requests(proxy, sql, copy("folders", 4, rows)) <= 0.002 * rows
    assert count_requests(proxy, sql, copy("files", 1, rows)) <= 0.01 * rows


@pytest.mark.long
def test_wide_parents_are_locked_in_smaller_batches(sql):
    sql.run("ALTER TABLE folders ADD note text")
    for first in (4, 24):
        ids = f"generate_series({first}, {first + 19})"
        sql.run(f"INSERT INTO folders SELECT {ids}, 0, repeat('x', 2000000)")
    sql.run(f"BEGIN; {copy('files', 4, 43)}")
    assert [each["key_count"] for each in holders()] == [80]
    sql.run("COMMIT")
