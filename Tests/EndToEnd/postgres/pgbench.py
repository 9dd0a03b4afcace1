"""Runs pgbench on an attached schema, and checks its balances."""

import os
import re
import subprocess

from harness import verdict
from sessions import PATIENCE

TABLES = {"accounts": "abalance", "tellers": "tbalance", "branches": "bbalance"}
CLIENTS = 4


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
    if not script.exists():
        script.write_bytes(shown.stderr.replace(b"100000 * :scale", b"100"))
    command = ["pgbench", "-n", "-c", str(CLIENTS), "--max-tries=10000", "-f", script, *options]
    return subprocess.Popen(command, env=environment(schema, level), stdout=subprocess.PIPE)


def processed(pgbench, status=0):
    report = pgbench.communicate(timeout=PATIENCE)[0]
    assert pgbench.returncode == status, report
    return int(re.search(rb"actually processed: (\d+)", report)[1])


def history(sql):
    return int(sql.value("SELECT count(*) FROM pgbench_history"))


@verdict()
def check_balances(sql, transactions):
    assert history(sql) == transactions
    total = sql.value("SELECT sum(delta) FROM pgbench_history")
    for table, balance in TABLES.items():
        assert sql.value(f"SELECT sum({balance}) FROM pgbench_{table}") == total
