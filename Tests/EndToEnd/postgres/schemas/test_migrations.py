"""Changes of tables that no commit can rewrite; see docs/dev/migrations.md.

In these histories, A migrates a table, and B is on another server.

- (1) A copies a row. (2) Its lease expires, and B updates the row. (3) A commits the old value.
  Rule: The old rows must be unchanged since a version before the copy. Each renewal of the lease
  keeps that version in the history.
- (1) A locks a table, and adds the next number. (2) B's insert reads the old rows. (3) B commits
  the same number after A. Rule: A statement that finds another version waits for the lease, and
  reads only then.
- (1) B inserts a row in a pipeline, without `BEGIN`, and gets its result. (2) A locks the table,
  and ends. (3) B ends the pipeline. Rule: Only a simple query with one statement and no result rows
  leaves the check to its commit.
- (1) A truncates a table, and its lease expires. (2) B inserts a row. (3) A's commit deletes it.
  Rule: After an expiry, the table must be unchanged since the `TRUNCATE`.
- (1) A and B lease one table each. (2) Each waits for the other's table. Rule: A transaction with a
  lease returns 40001 instead of waiting.
- (1) A crashes. (2) The guards expire, and the draft stays. Rule: The next writer restores the
  guards. A draft's record is written first, and a sweep takes it when A's heartbeat key has
  expired.
"""

import json
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import until
from migrating import checksum, count_keys, expire_leases, fill, stored_keys
from relay import Relay
from servers import Server
from sessions import LEVELS, REFRESH, Session, request

# More than a change of a schema writes in its commit.
ROWS = 5100
CONVERT, INDEX = "ALTER TABLE t ALTER v TYPE numeric", "CREATE UNIQUE INDEX ON t (v)"
VALIDATE = "ALTER TABLE t ADD CHECK (v > 0)"
WRITE = "UPDATE t SET v = 9999 WHERE id = 1"
LAYOUTS = 'SELECT "table", storage FROM martlet.layouts WHERE schema = current_schema ORDER BY 1'


def create(session, rows=ROWS):
    session.run("CREATE TABLE t (id int PRIMARY KEY, v int)")
    fill(session.run, "t", "n, n", rows)


@pytest.fixture
def large(sql, other):
    create(sql)
    other.run(REFRESH)


@pytest.fixture
def small(sql, other):
    create(sql, 5)
    other.run(REFRESH)


def first_row(schema, storage):
    return json.loads(request("GET", f"/v1/kv/{schema}/{storage}/{1:019}").body)


def intercept(proxy, is_wanted, action):
    """The proxy calls the action in place of forwarding the first such request."""

    def look(relay):
        if is_wanted(relay.path, relay.call[2].decode()):
            action(relay)
        else:
            proxy.faults.append(look)
            relay.forward()

    proxy.faults.append(look)


NEW_NAMES = (
    "ALTER TABLE t RENAME v TO w; ALTER TABLE t ADD v int DEFAULT 7; ALTER TABLE t RENAME TO u"
)


def test_small_table_keeps_the_plain_layout(sql, schema, small):
    sql.run(f"{CONVERT}; {NEW_NAMES}")
    assert first_row(schema, "u") == {"id": 1, "w": 1, "v": 7}
    assert (sql.run(LAYOUTS), sql.notices, stored_keys(schema)) == ([], [], 6)


@pytest.mark.parametrize("level", LEVELS[:2])
def test_new_names_and_defaults_write_no_row(sql, other, schema, large, level):
    sql.run("SET martlet.fill_defaults = off")
    sql.run(f"BEGIN ISOLATION LEVEL {level}; {NEW_NAMES}")
    expire_leases(other)
    other.run("INSERT INTO t VALUES (0, 5)")
    sql.run("COMMIT; UPDATE u SET v = NULL WHERE id = 2")
    assert "VACUUM FULL" in sql.notices[0]
    assert (first_row(schema, "t"), sql.run(LAYOUTS)) == ({"id": 1, "v": 1}, [("u", "t")])
    other.run(REFRESH)
    query = "SELECT * FROM u WHERE w = 5 AND v = 7 OR v IS NULL ORDER BY id"
    expected = [("0", "5", "7"), ("2", "2", None), ("5", "5", "7")]
    assert other.run(query) == expected
    sql.run("VACUUM FULL ANALYZE u")
    assert first_row(schema, "u") == {"id": 1, "w": 1, "v": 7}
    assert (sql.run(query), sql.run(LAYOUTS), stored_keys(schema)) == (expected, [], ROWS + 2)


def test_new_table_does_not_take_the_keys_of_a_renamed_one(sql, schema, large):
    """History: (1) t is renamed to u, which keeps its keys; (2) u becomes empty; (3) a new t shares
    these keys. So a new table or index avoids a prefix that has a record."""
    sql.run("ALTER TABLE t RENAME TO u; TRUNCATE u")
    create(sql, 2)
    assert sql.run("TABLE u") == []
    assert "martlet.layouts" in sql.error("VACUUM FULL t").hint
    sql.run("VACUUM FULL ANALYZE u, t")
    assert (first_row(schema, "t"), stored_keys(schema)) == ({"id": 1, "v": 1}, 4)


def test_vacuum_obeys_its_options(sql, peer, schema, small):
    assert (sql.outcome("VACUUM (FOOL) t"), sql.outcome("VACUUM t (v)")) == ("42601", "0A000")
    peer.run("BEGIN; TABLE t")
    sql.run("VACUUM (FULL, SKIP_LOCKED) t")
    sql.run(f"CREATE ROLE {schema}; GRANT USAGE ON SCHEMA {schema} TO PUBLIC; SET ROLE {schema}")
    sql.run("VACUUM t")
    assert ["skipping" in notice for notice in sql.notices] == [True, True]


def test_failed_migration_leaves_nothing(sql, other, schema, large):
    before = sql.run(checksum("t"))
    for statement, outcome in [
        (f"BEGIN; {CONVERT}; {INDEX}; {NEW_NAMES}", []),
        (f"BEGIN; SAVEPOINT s; {CONVERT}; ROLLBACK TO s; UPDATE t SET v = 1 WHERE v = 1; END", []),
        (f"{CONVERT} USING 1 / (v - {ROWS})", "22012"),
        (f"ALTER TABLE t ALTER id TYPE int USING id % {ROWS - 1}", "23505"),
        (f"ALTER TABLE t ADD n serial CHECK (n < {ROWS})", "23514"),
        ("ALTER TABLE t ADD n int DEFAULT 0 CHECK (n > 0)", "23514"),
        ("ALTER TABLE t ADD n int NOT NULL", "23502"),
    ]:
        assert sql.outcome(statement) == outcome
        sql.run("ROLLBACK")
        assert (stored_keys(schema), other.run(checksum("t"))) == (ROWS + 1, before), statement
        other.run("SET lock_timeout = 1; UPDATE t SET v = v WHERE id = 1")


def test_cancelled_migration_reports_no_unknown_commit(sql, peer, schema, proxy, large):
    """A batch of a draft cannot commit the migration. So its unknown outcome is an ordinary
    failure, and not 08007."""
    def cancel(relay):
        relay.lose_response()
        peer.run(f"SELECT pg_cancel_backend({sql.pid})")
        relay.stay_silent()

    before = stored_keys(schema)
    intercept(proxy, lambda _, body: f"{schema}/t@" in body, cancel)
    assert sql.outcome(CONVERT) == "57014"
    assert stored_keys(schema) == before


@pytest.mark.parametrize("waits", [False, pytest.param(True, marks=pytest.mark.long)])
def test_crashed_migration_is_swept(sql, schema, large, waits):
    with Server() as server, server.attached(schema, os.environ["MARTLET_URL"]) as doomed:
        doomed.run(f"BEGIN; {INDEX}; {CONVERT}")
        server.crash()
    assert stored_keys(schema) > 4 * ROWS
    if not waits:
        expire_leases(sql)
    sql.run(WRITE)
    assert count_keys(f"{schema}/.guards/") == 32
    until(lambda: count_keys(f"{schema}/.migrations/") == 0)
    sql.run(VALIDATE if waits else "VACUUM t")
    assert stored_keys(schema) == ROWS + 1


@pytest.mark.parametrize("change", [CONVERT, INDEX])
def test_sweep_deletes_only_a_draft_that_cannot_commit(sql, other, large, change):
    for has_expired, outcome in [(True, "40001"), (False, [])]:
        sql.run(f"BEGIN; {change}")
        if has_expired:
            expire_leases(other)
        other.run("VACUUM t")
        assert sql.outcome("COMMIT") == outcome
        assert sql.value("SELECT count(*) FROM t WHERE v BETWEEN 1 AND 9") == "9"


def test_delayed_requests_of_a_migration_change_nothing(sql, schema, proxy, large):
    intercept(proxy, lambda *_: False, None)
    sql.run(f"BEGIN; {INDEX}; COMMIT")
    before = stored_keys(schema)
    for call in proxy.disturbed:
        request(*call)
    sql.run("VACUUM t")
    assert stored_keys(schema) == before


def test_lookup_does_not_miss_a_row_that_moves(sql, other, proxy, large):
    """History: (1) B's lookup reads the description; (2) A commits, and deletes the old rows; (3) B
    finds no row. So after a miss, the lookup reads the description again."""
    def migrate(relay):
        other.run(CONVERT)
        relay.forward()

    intercept(proxy, lambda path, _: path.endswith(f"{1:019}"), migrate)
    assert sql.outcome("SELECT v FROM t WHERE id = 1") == "40001"


def test_write_that_passes_the_lease_is_not_lost(sql, other, schema, large):
    sql.run(f"BEGIN; {CONVERT}; ALTER TABLE t RENAME TO u")
    expire_leases(other)
    other.run(WRITE)
    assert sql.outcome("COMMIT") == "40001"
    sql.run(f"BEGIN; ALTER TABLE t RENAME TO u; {CONVERT.replace(' t ', ' u ')}")
    request("PUT", f"/v1/kv/{schema}/t/{1:019}", '{"id":1,"v":2}')
    assert sql.outcome("COMMIT") == "40001"
    assert stored_keys(schema) == ROWS + 1


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize(("end", "outcome"), [("COMMIT", "40001"), ("ROLLBACK", [])])
def test_other_server_reads_and_its_write_waits(sql, other, proxy, small, level, end, outcome):
    other.run(f"BEGIN; {VALIDATE}")
    read = f"BEGIN ISOLATION LEVEL {level}; TABLE t"
    sql.run(f"{read}; SET LOCAL lock_timeout = 1")
    assert sql.outcome(WRITE) == "55P03"
    sql.run(f"ROLLBACK; {read}")
    intercept(proxy, lambda *_: False, None)
    sql.send(f"{WRITE}; COMMIT")
    until(lambda: len(proxy.disturbed) > 4 or sql.has_result())
    other.run(end)
    assert sql.outcome() == outcome


def test_migrations_do_not_wait_for_each_other(sql, other, small):
    other.run("CREATE TABLE u (v int)")
    sql.run(f"BEGIN; {VALIDATE}")
    assert other.outcome(f"CREATE INDEX ON u (v); {INDEX}") == "40001"
    sql.run("COMMIT")


@pytest.mark.long
def test_working_migration_renews_its_lease(sql, schema, small):
    def expiry():
        entry = request("GET", f"/v1/entry?key={schema}/.guards/t/07")
        return json.loads(entry.body)["expires_at"]

    sql.run(f"BEGIN; {VALIDATE}")
    first = expiry()
    until(lambda: sql.run("TABLE t") and expiry() > first)
    sql.run("COMMIT")


def test_concurrent_index_blocks_neither_server(sql, peer, other, schema, proxy, large):
    def work(relay):
        other.run(REFRESH)
        for session in (peer, other):
            outcomes.append(session.outcome(f"SET lock_timeout = 1; {WRITE} RETURNING id"))
        relay.forward()

    outcomes = []
    intercept(proxy, lambda _, body: f"t.v_idx/{1:019}" in body, work)
    sql.run("CREATE INDEX CONCURRENTLY ON t (v)")
    assert outcomes == [[("1",)]] * 2
    assert sql.run("SELECT martlet.check('t')") == []


def test_migrations_commit_while_both_servers_write(new_cluster, sql, other, schema):
    def write(number):
        with Session((sql if number == 0 else other).host) as session:
            session.run(f"SET default_transaction_isolation = '{LEVELS[number // 2]}'")
            while not has_ended.is_set():
                outcome = session.outcome(
                    f"UPDATE {schema}.t SET v = v + 1 WHERE id = {number + 1}"
                )
                assert outcome == [] or (number > 0 and outcome == "40001")
                counts[number] += outcome == []

    def wait_for_writes():
        before = list(counts)
        until(lambda: all(map(int.__gt__, counts, before)) or any(w.done() for w in writers))

    (node,) = cluster = new_cluster(1)
    for border in ("t.", f"t/{2:019}", "t@"):
        cluster.split(f"{schema}/{border}", "kv")
    sql.attach(schema, node.url)
    create(sql)
    other.attach(schema, node.url)
    has_ended, counts = threading.Event(), [0, 0, 0]
    changes = [VALIDATE, CONVERT, "ALTER TABLE t ADD n serial", "CREATE INDEX ON t (v)"]
    changes += ["ALTER TABLE t ADD p int DEFAULT 9 REFERENCES t", "ALTER TABLE t RENAME n TO m"]
    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, number) for number in range(3)]
        try:
            for statement in [*(f"BEGIN; {change}; COMMIT" for change in changes), "VACUUM FULL t"]:
                wait_for_writes()
                sql.run(statement)
        finally:
            has_ended.set()
            for writer in writers:
                writer.result()
    assert [int(n) for (n,) in sql.run("SELECT v - id FROM t WHERE id < 4 ORDER BY id")] == counts
    assert sql.run("SELECT martlet.check('t')") == []


@pytest.mark.long
def test_no_limit_of_a_commit_restricts_a_migration(sql, schema):
    def for_each(statement):
        sql.run(";".join(statement.format(name) for name in "abcdef"))

    for_each("CREATE TABLE {} AS SELECT generate_series(1, 3000) v")
    for_each("ALTER TABLE {0} ALTER v TYPE text; CREATE INDEX ON {0} (v)")
    for_each("DROP TABLE {0}; CREATE TABLE {0} AS SELECT generate_series(1, 18000) v")
    for_each("DROP TABLE {}")
    create(sql, 40)
    sql.run("ALTER TABLE t ADD body text DEFAULT repeat('\"', 300000)")
    assert sql.value("SELECT sum(length(body)) FROM t") == str(40 * 300000)
    sql.run("DROP TABLE t")
    assert stored_keys(schema) == 0


@pytest.mark.long
@pytest.mark.parametrize(
    ("change", "rows"),
    [
        ("DROP TABLE t; CREATE TABLE t AS SELECT 1; ALTER TABLE t RENAME TO u", 1),
        ("TRUNCATE t; ALTER TABLE t RENAME TO u; INSERT INTO u VALUES (1)", 1),
        (f"{CONVERT}; ALTER TABLE t RENAME TO u; TRUNCATE u", 0),
    ],
)
def test_table_that_no_commit_can_delete_is_replaced(sql, schema, change, rows):
    create(sql, 20_100)
    assert (
        "READ COMMITTED" in sql.error(f"SET TRANSACTION ISOLATION LEVEL {LEVELS[1]}; {INDEX}").hint
    )
    sql.run(change)
    sql.run("VACUUM FULL u")
    assert (len(sql.run("TABLE u")), stored_keys(schema)) == (rows, rows + 1)


@pytest.mark.long
def test_interrupted_deletion_is_finished_later(sql, schema, proxy):
    before = stored_keys(schema)
    create(sql, 20_100)
    intercept(proxy, lambda _, body: f"t/{2000:019}" in body, Relay.refuse)
    sql.run("DROP TABLE t")
    assert "VACUUM" in sql.notices[0]
    create(sql, 1)
    sql.run("VACUUM FULL t")
    assert (first_row(schema, "t"), stored_keys(schema)) == ({"id": 1, "v": 1}, before + 2)
