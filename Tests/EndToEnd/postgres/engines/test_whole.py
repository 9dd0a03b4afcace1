"""pgbench writes through SQL while DuckDB sums the same tables at one version."""

import os
import signal

import duckdb
import martlet
import pytest
from harness import until
from pgbench import TABLES, check_balances, create_tables, history, processed, start

pytestmark = pytest.mark.long


def test_duckdb_sees_matching_totals_during_pgbench(sql, schema, tmp_path):
    def totals():
        """The length of the history and the four sums. pgbench commits before each is read."""
        sums = []
        offline = {"autoinstall_known_extensions": False}
        with martlet.snapshot(os.environ["MARTLET_URL"]) as shot:
            with duckdb.connect(config=offline) as connection:
                for name, column in {**TABLES, "history": "delta"}.items():
                    wait_for_commits()
                    connection.register(name, shot.table(f"{schema}/pgbench_{name}"))
                    sums += connection.sql(f"SELECT sum({column}) FROM {name}").fetchall()[0]
                return connection.sql("SELECT count(*) FROM history").fetchall()[0][0], sums

    def wait_for_commits():
        known = history(sql)
        until(lambda: pgbench.poll() is not None or history(sql) > known)

    create_tables(sql, schema)
    pgbench = start(schema, tmp_path, "-T", "3600")
    try:
        wait_for_commits()
        snapshots = [totals() for _ in range(5)]
        pgbench.send_signal(signal.SIGALRM)
        check_balances(sql, processed(pgbench))
    finally:
        pgbench.kill()
    assert len({length for length, _ in snapshots}) == 5
    assert all(len(set(sums)) == 1 for _, sums in snapshots), snapshots
    total = int(sql.value("SELECT sum(delta) FROM pgbench_history"))
    assert totals() == (history(sql), [total] * 4)
