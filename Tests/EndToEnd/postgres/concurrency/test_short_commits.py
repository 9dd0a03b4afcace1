"""A busy row takes few requests, and a commit omits what its locks check. Neither loses a write."""

import json

import pytest
from harness import until
from relay import Relay, count_requests
from sessions import REFRESH, holders, request

ADD = "UPDATE counter SET n = n + 1 WHERE id = {} RETURNING n"


@pytest.fixture(autouse=True)
def rows(sql, other, proxy):
    sql.run("INSERT INTO counter VALUES (2, 0)")
    sql.run(ADD.format(2))
    other.run(REFRESH)


def record(proxy):
    proxy.faults[:], proxy.disturbed[:] = [Relay.forward] * 1000, []


def test_update_does_not_wait_for_a_row_that_is_being_inserted(sql, rival):
    rival.run("BEGIN; INSERT INTO counter VALUES (3, 0)")
    assert sql.run(f"BEGIN; SET LOCAL lock_timeout = 1; {ADD.format(2)}; {ADD.format(3)}") == []
    rival.run(f"COMMIT; SET lock_timeout = 1; {ADD.format(3)}")


def test_update_does_not_wait_for_a_row_that_its_condition_excludes(sql, rival):
    rival.run(f"BEGIN; {ADD.format(1)}")
    excluded = "UPDATE counter SET n = 9 WHERE id = 1 AND n > 0 RETURNING n"
    assert sql.run(f"BEGIN; SET LOCAL lock_timeout = 1; {ADD.format(2)}; {excluded}") == []
    rival.run("COMMIT")
    assert sql.run(excluded) == [("9",)]


@pytest.mark.parametrize("clause", ["UPDATE", "NO KEY UPDATE", "SHARE"])
def test_clause_locks_a_row_with_the_request_that_reads_it(sql, rival, proxy, clause):
    select = f"SELECT n FROM counter WHERE id = {{}} LIMIT 1 FOR {clause}"
    sql.run(f"BEGIN; {select.format(2)}; COMMIT; BEGIN")
    assert count_requests(proxy, sql, select.format(1)) == 1
    assert rival.outcome("SELECT FROM counter WHERE id = 1 FOR UPDATE NOWAIT") == "55P03"


@pytest.mark.parametrize("rest", ["id = 3", "id = 1 AND n > 0", "id = 1 LIMIT 0"])
def test_clause_neither_awaits_nor_locks_a_row_that_it_does_not_select(sql, rival, rest):
    select = f"SELECT FROM counter WHERE {rest} FOR UPDATE"
    assert sql.run(f"BEGIN; SET LOCAL lock_timeout = 1; {select}") == []
    rival.run(f"BEGIN; SET lock_timeout = 1; {ADD.format(1)}; INSERT INTO counter VALUES (3, 0)")
    assert sql.run(select) == []


def test_busy_row_is_read_and_then_awaited(sql, other, proxy):
    other.run(f"BEGIN; {ADD.format(1)}")
    sql.run(f"BEGIN; {ADD.format(2)}")
    record(proxy)
    sql.send(ADD.format(1))
    until(lambda: any(each["waiter_count"] for each in holders()))
    calls = [call for call in proxy.disturbed if not call[1].startswith("/v1/txns/")]
    assert len(calls) == 3
    other.run("COMMIT")
    assert sql.receive() == [("2",)]


def test_read_of_a_busy_row_checks_the_description(sql, peer, other):
    peer.run(f"BEGIN; {ADD.format(1)}")
    other.run("ALTER TABLE counter ADD note text")
    assert sql.outcome("UPDATE counter SET n = 1 WHERE id = 1 AND n > 0") == "40001"


def test_commit_sends_each_locked_or_new_key_once(sql, proxy, schema):
    sql.run(f"BEGIN; {ADD.format(1)}; INSERT INTO counter VALUES (3, 0)")
    record(proxy)
    sql.run("COMMIT")
    (body,) = [json.loads(body) for _, path, body, _ in proxy.disturbed if "/commit" in path]
    assert len(body["ops"]) == 2
    assert all(each["key"].startswith(f"{schema}/.guards/") for each in body["compare"])


@pytest.mark.parametrize(
    ("own", "rivalling", "outcome"),
    [
        (ADD.format(1), ADD.format(1), "40001"),
        ("DELETE FROM counter WHERE id = 1", ADD.format(1), "40001"),
        ("INSERT INTO counter VALUES (3, 0)", "INSERT INTO counter VALUES (3, 1)", "40001"),
        (ADD.format(1), ADD.format(2), []),
    ],
)
def test_commit_that_outlives_its_locks_checks_their_rows(
    sql, other, proxy, own, rivalling, outcome
):
    """The open transaction expires after the first attempt has been built."""

    def expire(relay):
        assert request("POST", f"/v1/txns/{holder['txn_id']}/rollback").status == 200
        other.run(rivalling)
        relay.close_connection = False
        relay.answer(410, b'{"code":"txn_expired"}')

    sql.run(f"BEGIN; {own}")
    (holder,) = holders()
    proxy.faults[:], proxy.spares_reads = [expire], True
    assert sql.outcome("COMMIT") == outcome
    assert not proxy.faults


def copy(last):
    return f"COPY counter (id) FROM PROGRAM 'seq 3 {last}'"


def test_copy_in_parts_locks_no_key(sql, proxy):
    sql.run("SET martlet.batch_rows = 600")
    record(proxy)
    sql.run(copy(1500))
    assert not [body for _, _, body, _ in proxy.disturbed if b'"lock"' in body]
    assert sql.outcome(copy(1500)) == "23505"


@pytest.mark.parametrize(("before", "last"), [("", 590), (ADD.format(1), 1500)])
def test_copy_that_commits_no_part_locks_and_checks_its_keys(sql, other, before, last):
    begin = f"BEGIN; SET LOCAL martlet.batch_rows = 600; {before}"
    sql.run(f"{begin}; {copy(last)}")
    assert sql.blocks(other, "INSERT INTO counter VALUES (580, 0)")
    sql.run("ROLLBACK")
    other.receive()
    assert sql.outcome(f"{begin}; {copy(last)}") == "23505"
