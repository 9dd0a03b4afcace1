"""Compares SQL on Martlet with local tables and with postgres_fdw. It runs in the sandbox.

    make bench PARTS=sql

postgres_fdw reaches its second server through a Unix socket, and the extension its node by TCP.
"""

import os
import re
import subprocess
import time

import results
from harness import send
from pgbench import CLIENTS, environment
from results import ROWS, SECONDS
from servers import Server, private_folder
from sessions import Session

SCALE = max(1, min(CLIENTS, ROWS // 50_000))
COPIED = ROWS // 2
# postgres_fdw works in REPEATABLE READ on its second server, where writers of one row conflict.
FDW_TRIES = 1000


def pgbench(schema, *arguments):
    command = ["pgbench", *map(str, arguments)]
    result = subprocess.run(command, env=environment(schema), capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    return result.stdout


def load(scale, remote):
    with Session() as sql, Session(remote.host) as far:
        for session in (sql, far):
            session.run("CREATE SCHEMA local")
            pgbench("local", "-i", "-s", scale, "-h", session.host)
        # The primary keys come before the rows, so that they become the row keys.
        pgbench("shop", "-i", "-I", "dtpg", "-s", scale)
        sql.run("ANALYZE pgbench_accounts, pgbench_tellers, pgbench_branches")
        sql.run(
            "CREATE EXTENSION postgres_fdw SCHEMA public; CREATE SCHEMA fdw; "
            "CREATE SERVER remote FOREIGN DATA WRAPPER postgres_fdw "
            f"OPTIONS (host '{remote.host}', dbname 'postgres'); "
            "CREATE USER MAPPING FOR postgres SERVER remote; "
            "IMPORT FOREIGN SCHEMA local FROM SERVER remote INTO fdw"
        )


def compare(script, other, name):
    def rate(schema):
        threads = min(CLIENTS, os.cpu_count())
        load = ("-b", script, "-c", CLIENTS, "-j", threads, "-T", SECONDS)
        report = pgbench(schema, "-n", *load, "--max-tries", FDW_TRIES if schema == "fdw" else 1)
        assert "number of failed transactions: 0 " in report, report
        return float(re.search(r"tps = ([\d.]+)", report)[1])

    return results.compare(f"`{script}`, beside {name}", rate, {"Martlet": "shop", name: other})


def node_seconds():
    metrics = send(os.environ["MARTLET_URL"], "GET", "/metrics").text
    return float(re.search(r"(?m)^process_cpu_seconds_total (\S+)", metrics)[1])


def fill_and_index(schema, file):
    """The CPU seconds of both statements in the session's process, and for Martlet on the node."""
    with Session() as sql:
        process = int(sql.value("SELECT pg_backend_pid()"))

        def clock():
            # This is the clock that clock_getcpuclockid returns on Linux.
            own = time.clock_gettime(~process << 3 | 2)
            return own + (node_seconds() if schema == "shop" else 0)

        # No table is dropped, because its deletion would count towards the next round.
        table = f"{schema}.bulk_{process}"
        sql.run("SET max_parallel_maintenance_workers = 0; SET martlet.batch_rows = 5000")
        sql.run(f"CREATE TABLE {table} (id bigint PRIMARY KEY, customer int, note text)")
        copy, index = f"COPY {table} FROM '{file}'", f"CREATE INDEX ON {table} (customer)"
        return {
            "COPY": results.timed(lambda: sql.run(copy), clock),
            "CREATE INDEX": results.timed(lambda: sql.run(index), clock),
        }


def measure_bulk():
    file = private_folder() / "rows"
    file.write_text("".join(f"{n}\t{n * 7919 % 100_000}\tnote {n:040}\n" for n in range(COPIED)))
    file.chmod(0o644)
    schemas = {"Martlet": "shop", "local table": "local"}
    rounds = results.alternate("COPY", lambda schema: fill_and_index(schema, file), schemas)
    own, local = rounds.values()
    rows = [
        [f"`{what}`", results.median(own, what), results.median(local, what),
         results.ratio(own, results.numbers(local, "COPY"), what)]
        for what in own[0]
    ]
    titles = [f"CPU seconds for {COPIED:,} rows", *schemas, "Martlet ÷ local `COPY`"]
    caption = "The CPU time includes the node's. A round runs each statement once."
    results.save("sql-bulk", titles, rows, caption)


def main():
    # The extension's hooks must not slow down the server behind postgres_fdw.
    with Server(session_preload_libraries="") as remote:
        load(SCALE, remote)
        rows = [compare("select-only", "fdw", "`postgres_fdw`")]
        rows.append(compare("tpcb-like", "local", "local tables"))
        rows.append(compare("tpcb-like", "fdw", "`postgres_fdw`, which repeats its conflicts"))
    with Session() as sql:
        version = sql.value("SHOW server_version").split()[0]
    caption = f"pgbench has scale {SCALE} and {CLIENTS} clients, on PostgreSQL {version}."
    results.save("sql", ["transactions/s", "one node", "PostgreSQL", "ratio"], rows, caption)
    measure_bulk()


if __name__ == "__main__":
    main()
