"""No statement waits for a request for each of its rows, or needs ANALYZE to use an index."""

import pytest
from counting import counting_proxy
from sessions import Session

TABLES = """
CREATE TABLE users (id int PRIMARY KEY, name text UNIQUE, team int);
CREATE TABLE posts (id int PRIMARY KEY, author int, at int, kind int);
CREATE INDEX ON posts (author, at); CREATE INDEX ON posts (at); CREATE INDEX ON posts (kind);
INSERT INTO users SELECT n, 'user ' || n, n % 9 FROM generate_series(1, 3000) n;
INSERT INTO posts SELECT n, n * 7 % 3100, n, n % 2 FROM generate_series(1, 4000) n
"""
NEWEST = "(SELECT * FROM posts ORDER BY at DESC LIMIT 100) p"
LOOPS = [
    "SELECT id FROM posts WHERE at <= 110 ORDER BY at",
    "SELECT id FROM posts WHERE author = ANY (ARRAY(SELECT generate_series(1, 100))) ORDER BY 1",
    "SELECT name FROM posts JOIN users u ON u.id = author ORDER BY at DESC LIMIT 100",
    f"SELECT u.id FROM {NEWEST} LEFT JOIN users u ON name = 'user ' || author ORDER BY at",
    f"SELECT q.id FROM {NEWEST} JOIN users u ON u.id = p.author JOIN posts q ON q.author = u.id "
    "ORDER BY 1, p.id",
    f"SELECT q.id FROM {NEWEST}, LATERAL (SELECT id FROM posts WHERE author = p.author "
    "ORDER BY at LIMIT 1) q ORDER BY 1",
    "SELECT (SELECT name FROM users WHERE id = author) FROM posts WHERE id <= 100 ORDER BY id",
    "SELECT (SELECT max(at) FROM posts WHERE author = u.id) FROM users u WHERE id < 100 "
    "ORDER BY id",
    "SELECT id FROM posts WHERE id <= 100 AND (SELECT team FROM users WHERE id = author) = 3 "
    "ORDER BY id FOR UPDATE",
    "SELECT id FROM posts WHERE (author, at) IN "
    f"{tuple((n * 7, n + n % 3 // 2) for n in range(150))} ORDER BY author, at",
    "WITH w AS (SELECT id FROM posts WHERE id <= 50 ORDER BY id) SELECT name FROM w "
    "JOIN users USING (id) ORDER BY id",
    # The inner loop restarts while it has rows left.
    "SELECT x.* FROM generate_series(1, 3) n, LATERAL (SELECT name FROM posts JOIN users u "
    "ON u.id = author WHERE at > n * 100 ORDER BY at LIMIT 30) x",
]


@pytest.fixture(scope="module")
def tables():
    with counting_proxy() as proxy, Session() as sql, Session() as local:
        sql.attach("shared_reads", proxy.url)
        local.run("CREATE SCHEMA local_reads; SET search_path = local_reads")
        for session in (sql, local):
            session.run(TABLES)
        yield proxy, sql, local


@pytest.fixture
def both(tables):
    """Runs a statement on both sets of tables, in a transaction, and returns its cost."""
    proxy, sql, local = tables

    def run(statement):
        assert proxy.run(sql, statement) == local.run(statement)
        return proxy

    run("BEGIN; SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off")
    yield run
    proxy.refuses_batches = False
    run("ROLLBACK")


@pytest.mark.parametrize("query", LOOPS, ids=range(len(LOOPS)))
def test_loops_share_their_requests(both, query):
    reads = [path for path in both(query).requests if "txn=" not in path]
    assert len(reads) < 40
    both("UPDATE users SET team = 3, name = name || '!' WHERE id IN (14, 21, 28, 70, 100)")
    both("DELETE FROM posts WHERE at IN (5, 3990); INSERT INTO posts VALUES (0, 30, 3990, 0)")
    both(query)


def test_update_with_a_subquery(both):
    update = "UPDATE posts SET kind = (SELECT team FROM users WHERE id = author) WHERE id <= 100"
    assert len(both(update).requests) < 40
    both("SELECT * FROM posts WHERE id <= 110 ORDER BY id")


def test_node_that_refuses_batches(both):
    both("SELECT").refuses_batches = True
    for query in LOOPS[:4]:
        assert len(both(query).requests) > 100


@pytest.mark.long
def test_rows_beyond_the_size_of_a_batch(sql):
    sql.run("CREATE TABLE t (id int PRIMARY KEY, v text)")
    for first in range(0, 40, 10):
        sql.run(
            f"INSERT INTO t SELECT {first} + n, repeat('x', 1 << 20) FROM generate_series(1, 10) n"
        )
    assert sql.value(f"SELECT sum(length(v)) >> 20 FROM t WHERE id IN {tuple(range(50))}") == "40"


def test_functions_and_locks_see_no_row_ahead(tables, both):
    both("CREATE TEMP SEQUENCE s; SET LOCAL enable_material = off")
    join = "LEFT JOIN users u ON u.id = author LIMIT 4"
    both(f"SELECT u.id FROM (SELECT *, nextval('s') FROM posts ORDER BY at) p {join}")
    both("SELECT currval('s')")
    both(f"SELECT u.id FROM (SELECT * FROM posts ORDER BY at FOR UPDATE) p {join}")
    with Session(tables[1].host) as rival:
        assert rival.run("SELECT id FROM shared_reads.posts WHERE id = 5 FOR UPDATE NOWAIT")


def test_cursor_keeps_its_rows(both):
    both(f"DECLARE c NO SCROLL CURSOR FOR {LOOPS[2]}; FETCH 3 c")
    both("UPDATE users SET name = name || '?' WHERE id < 100")
    both("FETCH ALL c")


@pytest.mark.parametrize(
    "statement",
    [
        "DELETE FROM posts WHERE at < 4 RETURNING id",
        "SELECT id FROM posts WHERE at > 3997 LIMIT 10",
        f"SELECT sum(id) FROM posts WHERE at IN {tuple(range(50))}",
        "SELECT sum(id) FROM posts WHERE kind = 1 AND author = 7",
        "SELECT sum(team) FROM posts JOIN users u ON u.id = author WHERE at > 3990",
        "SELECT sum(at) FROM users u JOIN posts ON u.id = author WHERE u.id <= 40",
    ],
)
def test_plans_need_no_statistics(both, statement):
    both("RESET enable_hashjoin; RESET enable_mergejoin")
    assert both(statement).keys < 400


def test_wide_range_is_left_to_the_nodes(tables):
    assert "aggregates" in str(tables[1].run("EXPLAIN SELECT sum(id) FROM posts WHERE at > 5"))


def test_table_has_outgrown_its_statistics(sql, peer):
    sql.run("CREATE TABLE t (id int PRIMARY KEY, v int); CREATE INDEX ON t (v)")
    sql.run("INSERT INTO t VALUES (0, 0); ANALYZE t")
    sql.run("INSERT INTO t SELECT n, n FROM generate_series(1, 2000) n")
    assert "index range" in str(peer.run("EXPLAIN SELECT * FROM t WHERE v > 1990"))
