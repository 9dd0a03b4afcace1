"""Foreign keys between sessions and servers; see docs/dev/foreign-keys.md.

In these histories, A and B are transactions on different servers, and have no row locks.

- (1) A inserts a child and finds its parent. (2) B deletes the parent and commits. (3) A commits.
  Rule: The commit requires that the parent's key exists: its row key, or its entry in the unique
  index.
- (1) A deletes a parent, and finds or deletes its children. (2) B commits a new child. (3) A
  commits. Rule: The commit searches for children at a new version, and names the searched ranges as
  read.
- (1) A adds a key and validates the rows. (2) B, which knows no key, deletes a parent or inserts an
  orphan. (3) Both commit. Rule: B waits for A's leases. If they expire and B is first, A fails,
  because it watches both tables. If A is first, B fails, because both descriptions have changed.
"""

import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import until
from migrating import expire_leases
from relay import Relay
from sessions import LEVELS, PATIENCE, REFRESH, STATEMENTS, Session, psql, request

INSERT, DELETE = "INSERT INTO c VALUES (1, 1)", "DELETE FROM p WHERE id = 1"
LISTED = (
    "SELECT conrelid::regclass, conname, pg_get_constraintdef(oid) FROM pg_constraint "
    "WHERE connamespace = current_schema::regnamespace AND contype = 'f' ORDER BY 2"
)


@pytest.fixture
def create(sql, other):
    """Creates the parents 1 and 2 in `p`, and the empty table `c`, for both servers."""

    def create(key="REFERENCES p", more=""):
        sql.run(
            "CREATE TABLE p (id int PRIMARY KEY, code int UNIQUE, n int);"
            "INSERT INTO p VALUES (1, 1, 0), (2, 2, 0);"
            f"CREATE TABLE c (id int PRIMARY KEY, p int {key}, q int); {more}"
        )
        other.run(REFRESH)

    return create


def test_messages_are_those_of_local_tables(sql, schema):
    sql.run(f"CREATE SCHEMA local_{schema}")
    script = (STATEMENTS / "references.sql").read_text("utf-8")
    local, stored = (
        psql(script, name, "-aA", "-v", "SHOW_CONTEXT=never").splitlines()
        for name in (f"local_{schema}", schema)
    )
    assert stored == local


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("key", ["p", "p (code) ON DELETE CASCADE"])
@pytest.mark.parametrize("index", ["", "CREATE INDEX ON c (p)", "CREATE UNIQUE INDEX ON c (p)"])
@pytest.mark.parametrize(("first", "second"), [(INSERT, DELETE), (DELETE, INSERT)])
@pytest.mark.usefixtures("lost_locks")
def test_second_commit_fails(sql, other, create, level, key, index, first, second):
    create(f"REFERENCES {key}", index)
    sql.run(f"BEGIN ISOLATION LEVEL {level}; {second}")
    other.run(first)
    assert sql.outcome("COMMIT") == "40001"


@pytest.mark.parametrize("level", LEVELS)
def test_truncation_leaves_no_new_child(sql, other, create, level):
    create()
    sql.run(f"BEGIN ISOLATION LEVEL {level}; TRUNCATE p CASCADE")
    expire_leases(other)
    other.run(INSERT)
    assert sql.outcome("COMMIT") in ([], "40001")
    assert sql.run("SELECT p FROM c EXCEPT SELECT id FROM p") == []


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("more", ["", "TABLE c", "DELETE FROM p WHERE id = 2"])
def test_update_of_other_columns_does_not_disturb_a_child(sql, peer, other, create, level, more):
    create()
    sql.run(f"BEGIN ISOLATION LEVEL {level}; {INSERT}; {more}")
    for session in (peer, other):
        session.run("UPDATE p SET n = n + 1 WHERE id = 1")
    sql.run("COMMIT")


@pytest.mark.parametrize("more", [INSERT, DELETE])
@pytest.mark.usefixtures("lost_locks")
def test_checks_keep_the_conflicts_of_the_isolation_level(sql, other, create, more):
    create(more="INSERT INTO c VALUES (5, NULL, 0)")
    for level, use in [("SERIALIZABLE", "TABLE c"), ("REPEATABLE READ", "UPDATE c SET q = 7")]:
        sql.run(f"BEGIN ISOLATION LEVEL {level}; {use}; {more}")
        other.run("UPDATE c SET q = q + 1")
        assert sql.outcome("COMMIT") == "40001"


@pytest.mark.parametrize("columns", [None, "p", "q, p"])
@pytest.mark.parametrize(("value", "outcome"), [("1", "40001"), ("NULL", [])])
@pytest.mark.usefixtures("lost_locks")
def test_child_that_changes_just_before_the_commit(
    sql, other, proxy, create, columns, value, outcome
):
    """History: (1) A deletes a parent; (2) B lets an old child refer to it, in a column that A's
    index lacks; (3) A commits. So the search for children uses only an index with all columns of
    the foreign key, or the rows."""
    create(
        "",
        "ALTER TABLE p ADD UNIQUE (id, code); INSERT INTO c VALUES (1, 1);"
        "ALTER TABLE c ADD FOREIGN KEY (p, q) REFERENCES p (id, code);"
        + (f"CREATE INDEX ON c ({columns})" if columns else ""),
    )

    def interfere(relay):
        if "/commit" in relay.path:
            other.run(f"UPDATE c SET q = {value}")
        else:
            proxy.faults.append(interfere)
        relay.forward()

    sql.run(f"BEGIN; {DELETE}")
    proxy.faults.append(interfere)
    assert sql.outcome("COMMIT") == outcome
    assert not proxy.faults


@pytest.mark.parametrize(
    "change",
    [
        "UPDATE c SET q = 1",
        "ALTER TABLE c RENAME TO d",
        "ALTER TABLE p RENAME TO d",
        "ALTER TABLE c ALTER q TYPE int USING 1",
        "CREATE INDEX ON c (p)",
    ],
)
@pytest.mark.usefixtures("lost_locks")
def test_later_change_does_not_hide_a_new_child(sql, other, create, change):
    """History: (1) A deletes a parent; (2) B commits a new child; (3) A renames the child table,
    and so copies B's row. So after a change of either description, the whole child table must be
    unchanged since the deletion."""
    create()
    sql.run(f"BEGIN; {DELETE}")
    other.run(INSERT)
    sql.run(change)
    assert sql.outcome("COMMIT") == "40001"


@pytest.mark.parametrize("write", [DELETE, "INSERT INTO c VALUES (9, 9)"])
@pytest.mark.parametrize("is_key_first", [True, False])
def test_new_key_conflicts_with_a_write_that_ignores_it(sql, other, create, write, is_key_first):
    create("", INSERT)
    sql.run("BEGIN; ALTER TABLE c ADD FOREIGN KEY (p) REFERENCES p")
    expire_leases(sql)
    other.run(f"BEGIN; {write}")
    first, second = (sql, other) if is_key_first else (other, sql)
    first.run("COMMIT")
    assert second.outcome("COMMIT") == "40001"


def test_validation_allows_writes(sql, peer, other, create):
    create("", f"{INSERT}; ALTER TABLE c ADD FOREIGN KEY (p) REFERENCES p NOT VALID")
    sql.run("BEGIN; ALTER TABLE c VALIDATE CONSTRAINT c_p_fkey")
    other.run("SET lock_timeout = 1; INSERT INTO c VALUES (2, 2); UPDATE p SET n = 1")
    peer.run("UPDATE p SET n = 2")
    sql.run("COMMIT")


@pytest.mark.parametrize(
    ("action", "first", "second", "outcome"),
    [
        ("NO ACTION", INSERT, DELETE, "23503"),
        ("NO ACTION INITIALLY DEFERRED", DELETE, INSERT, "23503"),
        ("CASCADE", INSERT, DELETE, []),
        ("CASCADE", DELETE, INSERT, "23503"),
    ],
)
def test_sessions_wait(sql, rival, create, action, first, second, outcome):
    create(f"REFERENCES p ON DELETE {action}")
    sql.run(f"BEGIN; {first}")
    assert sql.blocks(rival, second)
    sql.run("COMMIT")
    assert rival.outcome() == outcome
    assert sql.run("SELECT p FROM c EXCEPT SELECT id FROM p") == []


def test_other_server_reloads_both_tables(sql, other, create):
    """History: (1) A creates a child table; (2) B's server reloads only the parent, and cannot
    cascade. So a reload includes the changed tables to which foreign keys lead."""
    create("")
    for change in [
        "CREATE TABLE d (id serial PRIMARY KEY, p int REFERENCES p ON DELETE CASCADE);"
        "CREATE TABLE e (d int REFERENCES d ON DELETE CASCADE)",
        "ALTER TABLE c ADD CONSTRAINT k FOREIGN KEY (p) REFERENCES p (code) NOT VALID",
        "ALTER TABLE c VALIDATE CONSTRAINT k, ALTER CONSTRAINT k DEFERRABLE",
        "ALTER TABLE p ALTER id TYPE bigint",
        "ALTER TABLE p RENAME code TO tag",
        "ALTER TABLE d RENAME TO f",
        "ALTER TABLE p DROP tag CASCADE; ALTER TABLE c ADD CONSTRAINT k UNIQUE (p)",
        "DROP TABLE f CASCADE",
    ]:
        sql.run(change)
        assert other.outcome(DELETE) == "40001"
        other.run(f"{DELETE}; INSERT INTO p VALUES (1)")
        assert other.run(LISTED) == sql.run(LISTED)


def test_busy_server_learns_a_new_key(sql, other, schema, create):
    create("")
    queries = ["SELECT FROM c, p", "SELECT FROM p, c", "TABLE p", "TABLE c"]
    started, is_done = threading.Barrier(len(queries) + 1), threading.Event()

    def read(query):
        with Session(other.host) as session:
            session.run(f"SET search_path = {schema}; {query}")
            started.wait(PATIENCE)
            until(lambda: not isinstance(session.outcome(query), str) and is_done.is_set())

    with ThreadPoolExecutor(len(queries)) as pool:
        readers = pool.map(read, queries)
        started.wait(PATIENCE)
        sql.run("ALTER TABLE c ADD FOREIGN KEY (p) REFERENCES p")
        until(lambda: other.run(LISTED))
        is_done.set()
        list(readers)
    assert other.outcome("INSERT INTO c VALUES (9, 9)") == "23503"


def test_detaching_keeps_the_keys(sql, other, schema, create):
    create()
    other.run(f"CALL martlet.detach('{schema}')")
    assert sql.outcome("INSERT INTO c VALUES (9, 9)") == "23503"
    sql.run(f"DROP SERVER {schema} CASCADE")
    assert b"c_p_fkey" in request("GET", f"/v1/kv/{schema}/.tables/p").body


@pytest.mark.parametrize("timing", ["", "INITIALLY DEFERRED"])
@pytest.mark.parametrize(
    ("before", "parents", "state", "count"),
    [
        ("", [9], "23503", 0),
        ("", [1, 2, 1, 9, 1], "23503", 2),
        ("", [1, 2, 9], "23503", 2),
        ("BEGIN; INSERT INTO p VALUES (9);", [9, 9, 8], "23503", 0),
    ],
)
def test_copy_in_parts_commits_no_orphan(
    sql, schema, create, timing, before, parents, state, count
):
    """History: (1) A inserts a parent; (2) its COPY commits children in parts; (3) A rolls back. So
    a part is checked before it commits, and is refused if its transaction has changed a parent
    table."""
    create(f"REFERENCES p {timing}")
    rows = "".join(f"{number}\t{parent}\n" for number, parent in enumerate(parents))
    script = f"SET martlet.batch_rows = 2; {before} COPY c (id, p) FROM STDIN;\n{rows}\\.\n"
    assert state in psql(script + "COMMIT", schema, "-v", "VERBOSITY=sqlstate")
    assert sql.value("SELECT count(*) FROM c") == str(count)


def test_trigger_cannot_keep_an_orphan(sql, create):
    """If the BEFORE trigger of a child skips a row that a cascade deletes, the statement fails.
    PostgreSQL would keep the orphan."""
    create("REFERENCES p ON DELETE CASCADE", INSERT)
    sql.run("CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'")
    sql.run("CREATE TRIGGER skip BEFORE DELETE ON c FOR EACH ROW EXECUTE FUNCTION skip()")
    assert sql.outcome(DELETE) == "23503"
    name = sql.value("SELECT tgname FROM pg_trigger WHERE tgrelid = 'p'::regclass")
    assert sql.outcome(f'DROP TRIGGER "{name}" ON p') == "2BP01"


def test_more_references_than_a_commit_can_name(sql):
    sql.run("CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p SELECT generate_series(1, 5200)")
    sql.run("CREATE TABLE c (id int PRIMARY KEY REFERENCES p ON DELETE CASCADE)")
    sql.run("INSERT INTO c TABLE p")
    sql.run("SET work_mem = '64kB'; DELETE FROM p WHERE id <= 2600")
    assert sql.value("SELECT count(*) FROM c") == "2600"


def test_key_of_version_1_0_is_unenforced_until_it_is_added_again(sql, schema, create):
    create("")
    path, names = f"/v1/kv/{schema}/.tables/c", json.dumps(["c_p_fkey", "second"]).encode()
    old = request("GET", path).body.replace(b'"foreign_keys":[]', b'"foreign_keys":' + names)
    assert request("PUT", path, old).status == 200
    sql.run(REFRESH)
    sql.run("SET CONSTRAINTS c_p_fkey IMMEDIATE; INSERT INTO c VALUES (9, 9)")
    assert sql.run(LISTED) == []
    assert sql.outcome("ALTER TABLE c VALIDATE CONSTRAINT c_p_fkey") == "55000"
    sql.run("ALTER TABLE c DROP CONSTRAINT second")
    assert sql.outcome("ALTER TABLE c ADD FOREIGN KEY (p) REFERENCES p") == "23503"
    sql.run("DELETE FROM c; ALTER TABLE c ADD FOREIGN KEY (p) REFERENCES p")
    assert sql.outcome("INSERT INTO c VALUES (9, 9)") == "23503"
    (key,) = json.loads(request("GET", path).body)["foreign_keys"]
    assert key["name"] == "c_p_fkey"


def copy_children(first, last):
    return f"COPY c (id, p) FROM PROGRAM 'seq {first} {last} | sed p | paste - -'"


@pytest.mark.parametrize("key", ["REFERENCES p", "REFERENCES p (code) INITIALLY DEFERRED"])
def test_copy_checks_its_parents_together(sql, proxy, create, key):
    create(key, "INSERT INTO p SELECT n, n FROM generate_series(3, 1100) n")
    proxy.faults += [Relay.forward] * 100
    sql.run(copy_children(1, 1100))
    assert len(proxy.disturbed) <= 12


@pytest.mark.parametrize("level", LEVELS[:2])
def test_copy_and_the_deletion_of_a_parent_wait_for_each_other(sql, rival, create, level):
    create(more="INSERT INTO p VALUES (3)")
    begin, delete = f"BEGIN ISOLATION LEVEL {level}", "DELETE FROM p WHERE id = 2"
    assert "(p)=(4)" in str(sql.error(f"{begin}; {copy_children(1, 5)}"))
    rival.run(f"BEGIN; {delete}")
    sql.run("ROLLBACK")
    assert rival.blocks(sql, f"{begin}; {copy_children(1, 3)}")
    assert rival.outcome("ROLLBACK") == sql.outcome() == []
    sql.run(f"ROLLBACK; {begin}; {copy_children(1, 3)}")
    assert sql.blocks(rival, delete)
    assert (sql.outcome("COMMIT"), rival.outcome()) == ([], "23503")


def test_copy_without_locks_leaves_no_orphan(sql, other, lost_locks, create):
    create()
    sql.run(f"BEGIN; {copy_children(1, 2)}")
    other.run(DELETE)
    assert sql.outcome("COMMIT") == "40001"
