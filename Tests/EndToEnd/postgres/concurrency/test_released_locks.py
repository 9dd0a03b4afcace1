"""A transaction that releases the locks of FOR clauses commits unless its reads have changed."""

import pytest
from harness import until
from sessions import LEVELS, REFRESH, Session, holders, request

TABLES = """
CREATE TABLE customers (id int PRIMARY KEY, n int);
INSERT INTO customers SELECT generate_series(1, 3), 0;
CREATE TABLE orders (id serial PRIMARY KEY, customer int REFERENCES customers ON DELETE CASCADE);
CREATE TABLE notes (id int PRIMARY KEY, customer int, tag uuid, code int UNIQUE);
INSERT INTO notes VALUES (1, 3); CREATE TABLE log (n int); CREATE SEQUENCE numbers
"""
LOCK, DELETE = "SELECT FROM customers WHERE id = 1 FOR UPDATE", "DELETE FROM customers WHERE id = 1"
SHARE, CHANGE = LOCK.replace("UPDATE", "SHARE"), "UPDATE customers SET n = n + 1 WHERE id = 1"
ORDER, LOG = "INSERT INTO orders (customer) VALUES ({})", "INSERT INTO log VALUES (1)"
TAG = f"'{'a' * 32}'"
NOTE, OTHER_NOTE = f"INSERT INTO notes VALUES (5, 1, {TAG}, 5)", "INSERT INTO notes VALUES (0, 2)"


@pytest.fixture(autouse=True)
def tables(sql, other):
    sql.run(TABLES)
    other.run(REFRESH)


@pytest.fixture
def commit(sql, other, proxy):
    """Commits after attempts that an unrelated order has failed, each followed by a statement."""

    def commit(*gaps):
        rest = list(gaps)

        def interfere(relay):
            is_commit = relay.path.startswith("/v1/txns/") and "/commit" in relay.path
            if is_commit:
                other.run(ORDER.format(2))
            response = relay.node.send(*relay.call)
            if is_commit and response.status == 409:
                other.run(rest.pop(0))
            if rest:
                proxy.faults.append(interfere)
            relay.close_connection = False
            relay.answer(response.status, response.body)

        proxy.faults.append(interfere)
        sql.send("COMMIT")
        until(lambda: not rest or sql.has_result())
        assert not rest

    return commit


def wait_for_table(session, statement):
    session.send(statement)
    with Session(session.host) as observer:
        event = f"SELECT wait_event FROM pg_stat_get_activity({session.pid})"
        until(lambda: observer.value(event) == "relation")


@pytest.mark.parametrize("level", LEVELS[:2])
@pytest.mark.parametrize("mode", ["UPDATE", "NO KEY UPDATE", "SHARE", "KEY SHARE"])
def test_children_of_other_parents_do_not_fail_a_delete(sql, commit, level, mode):
    sql.run(ORDER.format(1))
    sql.run(f"BEGIN ISOLATION LEVEL {level}; {LOCK.replace('UPDATE', mode)}")
    sql.run(f"SELECT count(*) FROM orders WHERE customer = 1; {DELETE}")
    commit(*[ORDER.format(3)] * 3)
    assert sql.outcome() == []
    assert sql.run("SELECT count(*), min(customer) FROM orders") == [("6", "2")]
    assert holders() == []


@pytest.mark.parametrize("gap", [ORDER.format(1), CHANGE, f"{LOCK}; {LOG}"])
def test_use_of_the_released_row_fails_the_commit(sql, commit, gap):
    sql.run(f"BEGIN; {LOCK}; {DELETE}")
    commit(gap)
    assert sql.outcome() == "40001"


@pytest.mark.parametrize("rows", [0, 300], ids=["scanned", "pushed down"])
@pytest.mark.parametrize(
    "read",
    [
        "SELECT FROM notes WHERE customer = 1",
        f"SELECT FROM notes WHERE tag = {TAG}",
        "SELECT FROM notes WHERE id = 5",
        "SELECT FROM notes WHERE code = 5",
        "SELECT count(*) FROM notes WHERE id > 2",
        "SELECT sum(code) FROM notes WHERE customer = 1",
        "DELETE FROM notes WHERE id = 5",
        "DO 'DECLARE one int := 1; BEGIN DELETE FROM notes WHERE customer = one; END'",
    ],
)
def test_reads_under_the_lock_are_repeated(sql, commit, read, rows):
    sql.run(f"INSERT INTO notes SELECT n + 9, n + 9 FROM generate_series(1, {rows}) n")
    sql.run("ANALYZE notes; SET plan_cache_mode = force_generic_plan")
    for gap, outcome in [(NOTE, "40001"), (OTHER_NOTE, [])]:
        sql.run(f"BEGIN; {LOCK}; {read}; {DELETE}")
        commit(f"{SHARE}; {gap}")
        assert sql.outcome() == outcome


@pytest.mark.parametrize(
    ("read", "gap"),
    [
        ("INSERT INTO notes VALUES (1) ON CONFLICT DO NOTHING", "DELETE FROM notes"),
        ("INSERT INTO notes VALUES (1)", "DELETE FROM notes"),
        (ORDER.format(4), "INSERT INTO customers VALUES (4)"),
        ("TABLE notes", "ALTER TABLE notes ADD more int DEFAULT 1"),
    ],
)
def test_undone_statement_counts_as_a_read(sql, commit, read, gap):
    sql.outcome(f"BEGIN; {LOCK}; SAVEPOINT s; {read}")
    sql.run(f"ROLLBACK TO s; {DELETE}")
    commit(gap)
    assert sql.outcome() == "40001"


@pytest.mark.long
def test_reads_beyond_the_limit_fail_a_repeated_commit(sql, commit):
    sql.run("CREATE TABLE words (word text PRIMARY KEY)")
    lookup = "PERFORM FROM words WHERE word = repeat('x', 4000) || n"
    sql.run(f"BEGIN; {LOCK}; DO $$BEGIN FOR n IN 1..1100 LOOP {lookup}; END LOOP; END$$; {DELETE}")
    commit("SELECT")
    assert sql.outcome() == "40001"


@pytest.mark.parametrize(("end", "outcome"), [("COMMIT", "40001"), ("ROLLBACK", [])])
def test_commit_waits_for_the_new_holder(sql, other, commit, end, outcome):
    sql.run(f"BEGIN; {LOCK}; TABLE notes; DELETE FROM customers WHERE id = 3")
    commit(f"BEGIN; {SHARE}")
    until(sql.is_waiting)
    other.run(f"{NOTE}; {end}")
    assert sql.outcome() == outcome


def test_waiter_of_the_same_server_does_not_get_the_row(sql, peer, commit):
    sql.run(f"BEGIN; {LOCK}; {DELETE}")
    assert sql.blocks(peer, ORDER.format(1))
    commit("SELECT")
    assert (sql.outcome(), peer.outcome()) == ([], "23503")


def test_interrupted_lock_is_not_taken_again(sql, proxy):
    def interrupt(relay):
        assert request("POST", relay.path.split("/commit")[0] + "/rollback").status == 200
        relay.answer(409, b'{"code":"txn_conflict","conflicts":[],"key":"k"}')

    sql.run(f"BEGIN; {LOCK}; {DELETE}")
    proxy.spares_reads, proxy.faults = True, [interrupt]
    assert sql.outcome("COMMIT") == "40001"


@pytest.mark.parametrize(
    ("holder", "waiter"),
    [
        ("LOCK log", LOG),
        ("LOCK log", "LOCK log"),
        ("LOCK customers", f"{ORDER.format(2)}; COMMIT"),
        ("ALTER SEQUENCE numbers RESTART", "ALTER SEQUENCE numbers RESTART"),
    ],
)
@pytest.mark.parametrize(("gap", "outcome"), [(NOTE, []), ("UPDATE notes SET code = 1", "40001")])
def test_wait_for_a_table_fails_only_after_a_change(sql, other, holder, waiter, gap, outcome):
    sql.run("BEGIN; SELECT FROM notes WHERE id = 1 FOR SHARE")
    other.run(f"BEGIN; {holder}")
    wait_for_table(sql, f"{waiter}; COMMIT")
    other.run(f"{gap}; COMMIT")
    assert sql.outcome() == outcome


def test_wait_for_a_table_does_not_hide_a_loss(sql, other):
    sql.run(f"BEGIN; {LOCK}")
    assert request("POST", f"/v1/txns/{holders()[0]['txn_id']}/rollback").status == 200
    other.run("BEGIN; LOCK log")
    wait_for_table(sql, f"{LOG}; COMMIT")
    other.run("COMMIT")
    assert sql.outcome() == "40001"


def test_savepoint_releases_what_a_part_of_a_copy_has_regained(sql, other):
    sql.run(f"SET martlet.batch_rows = 1; BEGIN; {LOCK}; TABLE notes; SAVEPOINT s")
    other.run("BEGIN; LOCK log")
    wait_for_table(sql, "COPY log FROM PROGRAM 'seq 3'; ROLLBACK TO s")
    other.run("COMMIT")
    assert sql.outcome() == []
    other.run(f"{SHARE}; {NOTE}")
    assert sql.outcome(f"{DELETE}; COMMIT") == "40001"
