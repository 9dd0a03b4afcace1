"""pgbench's balances match, and its history has one row for each acknowledged transaction."""

import contextlib
import signal
import subprocess

import pytest
from harness import until
from pgbench import CLIENTS, check_balances, create_tables, environment, history, processed, start
from servers import Server
from sessions import Session


@pytest.mark.parametrize("level", ["read committed", "repeatable read", "serializable"])
def test_one_node(sql, schema, tmp_path, level):
    create_tables(sql, schema)
    assert processed(start(schema, tmp_path, "-t", "10", level=level)) == 40
    check_balances(sql, 40)


@pytest.mark.long
def test_original_tables(sql, schema):
    subprocess.run(["pgbench", "-q", "-i", "-I", "dtpg"], env=environment(schema), check=True)
    command = ["pgbench", "-n", "-c", "4", "-t", "50"]
    pgbench = subprocess.Popen(command, env=environment(schema), stdout=subprocess.PIPE)
    check_balances(sql, processed(pgbench))


def test_two_servers(sql, other, schema, tmp_path):
    create_tables(sql, schema)
    other.run("CALL martlet.refresh(current_schema)")
    runs = [start(schema, tmp_path, "-t", "10", "-h", session.host) for session in (sql, other)]
    assert [processed(run) for run in runs] == [40, 40]
    check_balances(sql, 80)


@pytest.mark.long
@pytest.mark.parametrize("level", ["read committed", "serializable"])
def test_nodes_and_servers_are_killed(cluster, schema, tmp_path, level):
    """The sandbox's server runs throughout. A second one crashes, recovers, and is then lost."""
    urls = ",".join(node.url for node in cluster)

    def run_on(host):
        run = start(schema, tmp_path, "-T", "3600", "-h", host, level=level)
        stack.callback(run.kill)
        return run

    def wait_for_commits(*runs):
        goal = history(sql) + 30
        until(lambda: history(sql) >= goal or any(run.poll() is not None for run in runs))

    def wait_for_clients():
        busy = "SELECT count(*) FROM pg_stat_activity WHERE query = 'END;'"
        with Session(second.host) as session:
            until(lambda: session.value(busy) != "0")

    with contextlib.ExitStack() as stack:
        sql = stack.enter_context(Session())
        sql.attach(schema, urls)
        create_tables(sql, schema)
        second = stack.enter_context(Server())
        stack.enter_context(second.attached(schema, urls))
        steady = run_on(sql.host)
        acknowledged = 0
        for border in (f"pgbench_accounts/{50:019}", "pgbench_history/"):
            doomed = run_on(second.host)
            wait_for_clients()
            cluster.split(f"{schema}/{border}", "kv")
            wait_for_commits(steady, doomed)
            victim = cluster.leader()
            victim.kill()
            wait_for_commits(steady, doomed)
            second.crash()
            acknowledged += processed(doomed, status=2)
            victim.start()
            second.start()
        second.lose()
        wait_for_commits(steady)
        # pgbench takes this for the end of its time, and finishes its transactions.
        steady.send_signal(signal.SIGALRM)
        acknowledged += processed(steady)
        # A crash may hide one commit from each client, which may even take effect later.
        with Server() as third, third.attached(schema, urls) as fresh:
            fresh.run("BEGIN ISOLATION LEVEL REPEATABLE READ")
            assert acknowledged <= history(fresh) <= acknowledged + 2 * CLIENTS
            check_balances(fresh, history(fresh))
