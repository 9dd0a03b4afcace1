"""Sessions whose token file gets another secret."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import until
from harness.proxy import Proxy
from servers import private_folder


@pytest.fixture
def secured(new_cluster):
    return new_cluster(1, tokens=True)


@pytest.fixture
def file(secured):
    path = private_folder() / "token"
    path.write_text(secured.succeed("PUT", "/v1/tokens/sql", {"role": "admin"})["secret"])
    return path


@pytest.fixture
def rotate(secured, file):
    def replace():
        # The file is empty meanwhile, as after the shell's `>`.
        with file.open("w") as output:
            output.write(secured.succeed("PUT", "/v1/tokens/sql", {"rotate": True})["secret"])

    return replace


def attach(sql, schema, url, file):
    sql.run(f"CALL martlet.attach('{schema}', '{url}', token_file => '{file}')")
    sql.run("CREATE TABLE IF NOT EXISTS t (id int PRIMARY KEY, n int)")
    sql.run("INSERT INTO t VALUES (1, 0) ON CONFLICT DO NOTHING")


def test_a_busy_session_notices_no_rotation(sql, schema, secured, file, rotate):
    attach(sql, schema, secured[0].url, file)
    count = 0
    with ThreadPoolExecutor() as pool:
        for _ in range(10):
            rotation, is_last = pool.submit(rotate), False
            while not is_last:
                is_last, count = rotation.done(), count + 1
                assert sql.value("UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n") == str(count)
            rotation.result()


def test_a_commit_with_a_lost_response_counts_once(sql, schema, secured, file, rotate):
    with Proxy(secured[0]) as proxy:
        attach(sql, schema, proxy.url, file)
        proxy.is_write = lambda sent: "Idempotency-Key" in sent.headers or "/commit" in sent.path
        proxy.steps = [rotate, rotate]
        sql.run("INSERT INTO t VALUES (2, 7)")
        assert sql.value("SELECT sum(n) FROM t") == "7" and not proxy.steps
        proxy.shutdown()


def test_locks_and_their_waiters_outlast_a_rotation(sql, other, schema, secured, file, rotate):
    for session in (sql, other):
        attach(session, schema, secured[0].url, file)
    sql.run("BEGIN; UPDATE t SET n = n + 1 WHERE id = 1")
    other.send("BEGIN; UPDATE t SET n = n * 10 WHERE id = 1; COMMIT")
    until(lambda: "waits_for" in str(secured.succeed("GET", "/v1/locks")), "a waiter")
    rotate()
    sql.run("COMMIT")
    assert not other.outcome() and sql.value("SELECT n FROM t") == "10"
