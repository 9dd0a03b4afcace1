"""Checks that are NOT VALID, on several servers."""

import pytest
from sessions import REFRESH, request

ADD = "ALTER TABLE t ADD CONSTRAINT positive CHECK (n > 0) NOT VALID"
VALIDATE = "ALTER TABLE t VALIDATE CONSTRAINT positive"
IS_VALID = "SELECT convalidated FROM pg_constraint WHERE conrelid = 't'::regclass AND contype = 'c'"


@pytest.fixture(autouse=True)
def table(sql, other):
    sql.run("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1)")
    other.run(REFRESH)


def test_other_server_enforces_the_check_and_does_not_assume_it(sql, other, schema):
    def stored_format():
        return request("GET", f"/v1/kv/{schema}/.tables/t").json()["format"]

    sql.run(f"INSERT INTO t VALUES (2, 0); {ADD}")
    assert other.outcome("INSERT INTO t VALUES (3, 3)") == "40001"
    other.run(f"{REFRESH}; SET constraint_exclusion = on; ALTER TABLE t ADD note text")
    assert other.outcome("INSERT INTO t VALUES (3, 0)") == "23514"
    assert other.run("SELECT id FROM t WHERE n <= 0") == [("2",)]
    assert (other.value(IS_VALID), stored_format()) == ("f", 5)
    assert other.outcome(VALIDATE) == "23514"
    other.run(f"DELETE FROM t WHERE id = 2; {VALIDATE}")
    sql.run(REFRESH)
    assert (sql.value(IS_VALID), stored_format()) == ("t", 1)


def test_row_from_before_the_check_does_not_commit_after_it(sql, other):
    other.run("BEGIN; INSERT INTO t VALUES (2, 0)")
    sql.run(ADD)
    sql.run(VALIDATE)
    assert other.outcome("COMMIT") == "40001"


def during_scan(proxy, action):
    """Runs an action after the node has answered the next scan."""

    def watch(relay):
        response = relay.node.send(*relay.call)
        if b"positive" not in response.body and b'\\"n\\":1' in response.body:
            proxy.faults.clear()
            outcomes.append(action())
        relay.close_connection = False
        relay.answer(response.status, response.body)

    outcomes = []
    proxy.faults[:] = [watch] * 100
    return outcomes


def test_validation_allows_writes(sql, rival, other, proxy):
    sql.run(ADD)
    other.run(REFRESH)
    # The requests of a session of the same server pass the proxy too.
    outcomes = during_scan(
        proxy, lambda: rival.outcome("SET lock_timeout = 1; INSERT INTO t VALUES (2, 2)")
    )
    sql.run(VALIDATE)
    assert outcomes == [[]]


def test_validation_fails_if_the_check_was_absent_meanwhile(sql, other, proxy):
    def break_check():
        other.run("ALTER TABLE t DROP CONSTRAINT positive")
        other.run("INSERT INTO t VALUES (2, 0)")
        return other.outcome(ADD)

    sql.run(ADD)
    other.run(REFRESH)
    outcomes = during_scan(proxy, break_check)
    assert (sql.outcome(VALIDATE), outcomes) == ("40001", [[]])
    assert sql.outcome(VALIDATE) == "23514"


def test_validation_in_the_transaction_of_the_check_watches_the_rows(sql, schema):
    sql.run(f"BEGIN; {ADD}; {VALIDATE}")
    assert request("PUT", f"/v1/kv/{schema}/t/{2:019}", '{"id":2,"n":0}').status == 200
    assert sql.outcome("COMMIT") == "40001"
