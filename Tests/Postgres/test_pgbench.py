"""pgbench's balances match, and its history has one row for each acknowledged transaction."""

import json
import os
import re
import signal
import socket
import subprocess

import pytest
from sessions import PATIENCE, Session, request, wait_until

TABLES = {"accounts": "abalance", "tellers": "tbalance", "branches": "bbalance"}


def environment(schema, level="read committed"):
    level = level.replace(" ", "\\ ")
    options = (
        f"-c search_path={schema} -c martlet.batch_rows=5000 -c martlet.timeout={PATIENCE // 2}s "
        f"-c default_transaction_isolation={level}"
    )
    return {**os.environ, "PGOPTIONS": options}


def create_tables(sql, schema):
    """pgbench's tables without its 100,000 accounts. The script below chooses among 100."""
    subprocess.run(["pgbench", "-q", "-i", "-I", "dtp"], env=environment(schema), check=True)
    for table, balance in TABLES.items():
        sql.run(
            f"INSERT INTO pgbench_{table} ({table[0]}id, {balance}) "
            "SELECT generate_series(1, 100), 0"
        )


def start(schema, folder, *options, level="read committed"):
    shown = subprocess.run(["pgbench", "--show-script=tpcb-like"], capture_output=True, check=True)
    script = folder / "script.sql"
    script.write_bytes(shown.stderr.replace(b"100000 * :scale", b"100"))
    command = ["pgbench", "-n", "-c", "4", "--max-tries=10000", "-f", script, *options]
    return subprocess.Popen(command, env=environment(schema, level), stdout=subprocess.PIPE)


def processed(pgbench):
    report = pgbench.communicate(timeout=PATIENCE)[0]
    assert pgbench.returncode == 0, report
    return int(re.search(rb"actually processed: (\d+)", report)[1])


def history(sql):
    return int(sql.value("SELECT count(*) FROM pgbench_history"))


def check_balances(sql, transactions):
    assert history(sql) == transactions
    total = sql.value("SELECT sum(delta) FROM pgbench_history")
    for table, balance in TABLES.items():
        assert sql.value(f"SELECT sum({balance}) FROM pgbench_{table}") == total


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


class Node:
    def __init__(self, folder, first=None):
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        self.url = f"http://{address}"
        self.command = [os.environ["MARTLET_PROGRAM"], "serve", "--data-dir", folder]
        self.command += ["--listen", address, *(["--join", first.url] if first else [])]
        self.start()

    def start(self):
        self.process = subprocess.Popen(self.command)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def get(self, path):
        """The response, or nothing while the node cannot give it."""
        assert self.process.poll() is None
        try:
            status, body = request("GET", path, node=self.url)
        except ConnectionError:
            return {}
        return json.loads(body) if status == 200 else {}


@pytest.fixture
def nodes(tmp_path):
    """Three voters. Store n is at position n - 1."""
    started = []

    def voters():
        replicas = started[0].get("/v1/regions/1").get("replicas", [])
        return sum(replica["role"] in ("leader", "voter") for replica in replicas)

    try:
        for name in "abc":
            started.append(Node(tmp_path / name, *started[:1]))
            wait_until(lambda: len(started[0].get("/v1/stores").get("stores", [])) == len(started))
        wait_until(lambda: voters() == 3)
        yield started
    finally:
        for node in started:
            node.kill()


@pytest.mark.long
@pytest.mark.parametrize("level", ["read committed", "serializable"])
def test_leaders_are_killed(nodes, schema, tmp_path, level):
    def wait_for_commits():
        goal = history(sql) + 30
        wait_until(lambda: pgbench.poll() is not None or history(sql) >= goal)

    with Session() as sql:
        sql.attach(schema, ",".join(node.url for node in nodes))
        create_tables(sql, schema)
        pgbench = start(schema, tmp_path, "-T", "3600", level=level)
        try:
            for _ in range(3):
                wait_for_commits()
                store = wait_until(lambda: nodes[0].get("/v1/regions/1").get("leader_store_id"))
                leader = nodes[int(store) - 1]
                leader.kill()
                wait_for_commits()
                leader.start()
            # pgbench takes this for the end of its time, and finishes its transactions.
            pgbench.send_signal(signal.SIGALRM)
            check_balances(sql, processed(pgbench))
        finally:
            pgbench.kill()
