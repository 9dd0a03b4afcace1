"""How the wait for a row ends: queues, timeouts, deadlocks and failures."""

import contextlib
import os
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import until
from relay import Relay
from servers import Server
from sessions import LEVELS, REFRESH, Session, holders, request

CREATE = (
    "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT generate_series(1, 4), 0"
)


@pytest.fixture(autouse=True)
def table(sql, other):
    sql.run(CREATE)
    other.run(REFRESH)


@pytest.fixture
def connect(sql, other, schema):
    """Opens a session for each digit, which is the number of its server."""
    with contextlib.ExitStack() as stack:

        def connect(servers):
            hosts = [(sql, other)[int(digit)].host for digit in servers]
            sessions = [stack.enter_context(Session(host)) for host in hosts]
            for session in sessions:
                session.run(f"SET search_path = {schema}")
            return sessions

        yield connect


def add(row):
    return f"UPDATE t SET n = n + 1 WHERE id = {row} RETURNING n"


def await_waiters(count):
    until(lambda: sum(each["waiter_count"] for each in holders()) == count)


@pytest.mark.parametrize("held", [add(1), "SELECT FROM t WHERE id = 1 FOR SHARE"])
def test_waiters_get_a_row_in_their_order(sql, connect, held):
    sql.run(f"BEGIN; {held}")
    first = int(sql.value("SELECT n + 1 FROM t WHERE id = 1"))
    waiters = connect("100110")
    for count, session in enumerate(waiters, 1):
        session.send(add(1))
        await_waiters(count)
    until(lambda: sql.value(f"SELECT {sql.pid} = ANY (pg_blocking_pids({waiters[1].pid}))") == "t")
    sql.run("COMMIT")
    assert [session.receive() for session in waiters] == [[(str(first + n),)] for n in range(6)]


def test_deadlock_of_key_sharers_has_one_victim(sql, rival):
    for session in (sql, rival):
        session.run("BEGIN; SELECT FROM t WHERE id = 1 FOR KEY SHARE")
    assert sql.outcome("SAVEPOINT s; SET LOCAL lock_timeout = 50; DELETE FROM t") == "55P03"
    sql.run("ROLLBACK TO s; RELEASE s")
    for session in (sql, rival):
        session.send("DELETE FROM t WHERE id = 1; COMMIT")
    assert list(filter(None, (sql.outcome(), rival.outcome()))) == ["40P01"]


@pytest.mark.parametrize("held", [add(1), "SELECT FROM t WHERE id = 1 FOR SHARE"])
@pytest.mark.parametrize(
    ("end", "state"), [("lock_timeout", "55P03"), ("statement_timeout", "57014"), (None, "57014")]
)
def test_wait_that_ends_keeps_the_earlier_locks(sql, rival, held, end, state):
    sql.run(f"BEGIN; {held}")
    rival.run(f"BEGIN; {add(2)}; SAVEPOINT s")
    if end:
        rival.send(f"SET LOCAL {end} = 100; {add(1)}")
    else:
        assert sql.blocks(rival, add(1))
        os.kill(rival.pid, signal.SIGINT)
    assert rival.outcome() == state
    await_waiters(0)
    assert [each["key_count"] for each in holders()] == [1, 1]
    free = sql.run("COMMIT; SELECT id FROM t WHERE id < 3 FOR UPDATE SKIP LOCKED")
    assert free == [("1",)]
    rival.run(f"ROLLBACK TO s; {add(1)}; COMMIT")


@pytest.mark.parametrize("source", ["", "FROM generate_series(1, 2)"])
def test_update_of_many_rows_waits_without_the_later_ones(sql, rival, source):
    """History: (1) A has row 2; (2) B locks rows 1 and 3 of a batch, and waits for 2; (3) A updates
    row 3. So B keeps only the rows before the first busy one."""
    sql.run("INSERT INTO t SELECT generate_series(5, 1200), 0")
    sql.run(f"BEGIN; {add(600)}")
    assert sql.blocks(rival, f"BEGIN; SAVEPOINT s; UPDATE t SET n = n + 1 {source}")
    free = "SELECT id FROM t WHERE id IN (2, 599, 601, 1200) FOR UPDATE SKIP LOCKED"
    assert sql.run(free) == [("601",), ("1200",)]
    sql.run(f"{add(601)}; {add(1100)}; DELETE FROM t WHERE id = 1150; COMMIT")
    rival.receive()
    assert [each["key_count"] for each in holders()] == [1199]
    assert rival.run("SELECT id FROM t WHERE n <> 1") == [("600",), ("601",), ("1100",)]
    rival.run("ROLLBACK TO s")
    assert len(sql.run(free)) == 4


@pytest.mark.parametrize("statement", ["UPDATE t SET n = 1", "DELETE FROM t WHERE id % 2 = 0"])
def test_many_rows_are_locked_with_few_requests(sql, proxy, statement):
    sql.run("INSERT INTO t SELECT generate_series(5, 2000), 0")
    proxy.faults += [Relay.forward] * 100
    sql.run(statement)
    assert 1 < sum(b'"lock"' in body for _, _, body, _ in proxy.disturbed) <= 5


@pytest.mark.parametrize("value", ["total()", "(SELECT total() WHERE id > 0)"])
def test_volatile_function_sees_each_earlier_row_of_its_update(sql, value):
    sql.run("CREATE FUNCTION total() RETURNS int LANGUAGE sql AS 'SELECT sum(n) + 1 FROM t'")
    assert sql.run(f"UPDATE t SET n = {value} RETURNING n") == [("1",), ("2",), ("4",), ("8",)]


def test_trigger_waits_without_the_later_rows(sql, peer):
    sql.run(
        "CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql AS "
        "'BEGIN PERFORM pg_advisory_xact_lock(NEW.id); RETURN NEW; END';"
        "CREATE TRIGGER pause BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION pause()"
    )
    sql.run("BEGIN; SELECT pg_advisory_xact_lock(2)")
    assert sql.blocks(peer, "UPDATE t SET n = 1")
    sql.run("SELECT FROM t WHERE id = 3 FOR UPDATE NOWAIT; COMMIT")
    peer.receive()


def test_key_sharer_without_its_lock(sql, peer, other, lost_locks):
    share = f"BEGIN; SELECT FROM t WHERE id = 1 FOR KEY SHARE; {add(2)}"
    sql.run(share)
    for change in ("DELETE FROM t", "UPDATE t SET id = 9"):
        assert peer.outcome(f"SET LOCAL lock_timeout = 50; {change} WHERE id = 1") == "55P03"
    other.run("DELETE FROM t WHERE id = 1")
    assert sql.outcome("COMMIT") == "40001"


def test_waiter_can_be_terminated(sql, rival):
    sql.run(f"BEGIN; {add(1)}")
    assert sql.blocks(rival, f"BEGIN; {add(2)}; SAVEPOINT s; {add(1)}")
    os.kill(rival.pid, signal.SIGTERM)
    assert rival.outcome() == "57P01"
    assert sql.value(add(2)) == "1"


@pytest.mark.parametrize("servers", ["00", "01", "000", "001", "010", "0100"])
def test_deadlock_has_one_victim(sql, connect, servers):
    sessions = connect(servers)
    for row, session in enumerate(sessions, 1):
        session.run(f"SET deadlock_timeout = '1h'; BEGIN; {add(row)}")
    for row, session in enumerate(sessions, 1):
        session.send(f"{add(row % len(servers) + 1)}; COMMIT")
    assert list(filter(None, (session.outcome() for session in sessions))) == ["40P01"]
    assert int(sql.value("SELECT sum(n) FROM t")) == 2 * (len(servers) - 1)


def test_two_sharers_that_write_have_one_victim(sql, rival):
    """On one server, the detectors of PostgreSQL and of the cluster race."""
    for _ in range(20):
        for session in (sql, rival):
            session.run("ROLLBACK; BEGIN; SELECT FROM t WHERE id = 1 FOR SHARE")
        for session in (sql, rival):
            session.send(f"{add(1)}; COMMIT")
        assert list(filter(None, (sql.outcome(), rival.outcome()))) == ["40P01"]


def test_victim_that_continues_keeps_its_rows_on_its_server(sql, peer):
    sql.run(f"SET deadlock_timeout = '1h'; BEGIN; {add(1)}")
    peer.run(f"BEGIN; {add(2)}; SAVEPOINT s")
    assert peer.blocks(sql, add(2))
    assert peer.outcome(add(1)) == "40P01"
    peer.run("ROLLBACK TO s; COMMIT")
    assert sql.receive() == [("2",)]


@pytest.mark.parametrize("victim", [0, 1])
def test_deadlock_with_a_lock_of_postgresql(sql, peer, victim):
    advisory = "SELECT pg_advisory_xact_lock(1)"
    sql.run(f"BEGIN; {add(1)}")
    peer.run(f"BEGIN; {advisory}")
    waits = [(sql, advisory), (peer, add(1))]
    (last, closing), (first, opening) = waits[victim], waits[1 - victim]
    first.send(f"SET deadlock_timeout = '1h'; {opening}; COMMIT")
    until(lambda: last.value(f"SELECT pg_blocking_pids({first.pid})") != "{}")
    assert last.outcome(f"SET deadlock_timeout = 50; {closing}") == "40P01"
    first.receive()


def test_write_through_http_waits(sql, schema):
    sql.run(f"BEGIN; {add(1)}")
    with ThreadPoolExecutor() as pool:
        write = pool.submit(request, "PUT", f"/v1/kv/{schema}/t/{1:019}", '{"id":1,"n":7}')
        await_waiters(1)
        sql.run("COMMIT")
        assert write.result().status == 200
    assert sql.value(add(1)) == "8"


def test_update_waits_for_an_open_transaction(sql, peer, schema):
    put = {"op": "put", "key": f"{schema}/t/{1:019}", "value": '{"id":1,"n":7}'}
    begun = request("POST", "/v1/txns", {"ops": [put], "ttl_seconds": 600}).json()
    assert peer.blocks(sql, add(1))
    assert request("POST", f"/v1/txns/{begun['txn_id']}/commit").status == 200
    assert sql.receive() == [("8",)]


def test_operator_can_roll_a_holder_back(sql, other):
    sql.run(f"BEGIN; {add(1)}; {add(2)}")
    assert request("POST", f"/v1/txns/{holders()[0]['txn_id']}/rollback").status == 200
    assert "operator" in str(sql.error("COMMIT"))
    assert other.value(add(1)) == "1"


@pytest.mark.parametrize("level", LEVELS[:2])
def test_migration_waits_for_a_row_of_another_server(sql, other, level):
    convert = "ALTER TABLE t ALTER n TYPE text"
    sql.run(f"BEGIN ISOLATION LEVEL {level}; {add(1)}")
    assert other.outcome(f"SET LOCAL lock_timeout = 50; {convert}") == "55P03"
    assert sql.blocks(other, convert)
    assert (sql.outcome("COMMIT"), other.outcome()) == ("40001", [])


@pytest.mark.parametrize("before", ["", add(2)])
def test_lock_with_a_lost_response_is_taken_once(sql, proxy, before):
    """History: (1) the response to A's first lock is lost; (2) A begins again, and waits for
    itself. So A closes the connection before it repeats that request."""
    sql.run(add(1))
    sql.run(f"BEGIN; {before}")
    proxy.faults.append(Relay.lose_response)
    sql.run(f"{add(1)}; COMMIT")
    assert b'"lock"' in proxy.disturbed[0][2]
    assert holders() == []


def test_one_server_needs_no_locks_in_the_cluster(sql, peer, lost_locks):
    sql.run(f"BEGIN; {add(1)}; TABLE t FOR SHARE")
    assert peer.run("TABLE t FOR UPDATE SKIP LOCKED") == []
    assert peer.outcome(f"SET LOCAL lock_timeout = 50; {add(2)}") == "55P03"
    assert sql.blocks(peer, add(1))
    sql.run("COMMIT")
    assert peer.receive() == [("2",)]


def test_deadlock_through_lost_locks_of_two_servers_ends(start, sql, connect, schema):
    """History: (1) A and D on two servers lose their locks; (2) B and C wait for their mirrors,
    unseen by the cluster; (3) A waits for C, and D for B. So after a loss, a wait of two seconds
    gives up all mirrors. B and C also ask the cluster again, at doubling intervals."""
    node = start()
    sql.attach(f"far_{schema}", node.url)
    sql.run(CREATE)
    sessions = connect("0101")
    for session in sessions:
        session.attach(f"far_{schema}", node.url)
    for row, session in enumerate(sessions, 1):
        if row == 3:
            node.kill()
            node.start()
        session.run(f"BEGIN; {add(row)}")
    for session, row in zip(sessions, (4, 3, 1, 2), strict=True):
        session.send(f"{add(row)}; COMMIT")
    until(lambda: all(session.has_result() for session in sessions))
    failures = list(filter(None, (session.outcome() for session in sessions)))
    assert set(failures) <= {"40001", "40P01"}
    assert int(sql.value("SELECT sum(n) FROM t")) == 2 * (4 - len(failures)) > 0


def test_sharer_passes_a_waiting_writer(sql, connect):
    writer, sharer = connect("00")
    share = "SELECT n FROM t WHERE id = 1 FOR SHARE"
    sql.run(f"BEGIN; {share}")
    writer.send(add(1))
    until(lambda: sql.value(f"SELECT pg_blocking_pids({writer.pid})") != "{}")
    assert not sql.blocks(sharer, f"BEGIN; {share}")
    assert sharer.receive() == [("0",)]
    for session in (sql, sharer):
        session.run("COMMIT")
    assert writer.receive() == [("1",)]


def test_killed_backend_releases_its_rows(sql, schema):
    with Server() as server, server.attached(schema, os.environ["MARTLET_URL"]) as doomed:
        doomed.run(f"BEGIN; {add(1)}")
        assert doomed.blocks(sql, add(1))
        os.kill(doomed.pid, signal.SIGKILL)
        until(sql.has_result)
        assert sql.receive() == [("1",)]


@pytest.mark.parametrize("fault", ["kill", pytest.param("freeze", marks=pytest.mark.long)])
def test_failed_node_loses_no_update(cluster, sql, peer, other, schema, fault):
    urls = ",".join(node.url for node in cluster)
    sql.attach(f"far_{schema}", urls)
    sql.run(CREATE)
    for session in (peer, other):
        session.attach(f"far_{schema}", urls)
    peer.run(f"BEGIN; {add(2)}")
    sql.run(f"BEGIN; {add(1)}")
    assert sql.blocks(other, add(1), cluster[0])
    (holder,) = (each for each in holders(cluster[0]) if each["waiter_count"])
    getattr(cluster.node(holder["store_id"]), fault)()
    assert other.receive() == [("1",)]
    assert (sql.outcome("COMMIT"), peer.outcome("COMMIT")) == ("40001", [])
    assert sql.value("SELECT sum(n) FROM t") == "2"


@pytest.mark.long
def test_lock_outlasts_the_idle_time_of_a_connection(sql, other):
    sql.run(f"BEGIN; {add(1)}")
    assert other.outcome(f"SET lock_timeout = '70s'; {add(1)}") == "55P03"
    sql.run("COMMIT")
