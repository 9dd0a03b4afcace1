"""Runs pgbench on Martlet, on local tables and through postgres_fdw, and prints the ratios.

It runs in the sandbox. The attempts alternate, so a change of the machine's load affects all alike.
postgres_fdw reaches its second server through a Unix socket, and the extension its node by TCP.
"""

import argparse
import os
import re
import statistics
import subprocess

from pgbench import environment
from servers import Server
from sessions import Session

# pgbench's script, the schema for comparison, and the ratio that Martlet should reach.
COMPARISONS = [("select-only", "fdw", 1.5), ("simple-update", "local", 0.5)]
COMPARISONS += [("tpcb-like", "local", 0.5)]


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


def rate(schema, script, options):
    threads = min(options.clients, os.cpu_count())
    report = pgbench(
        schema, "-n", "-b", script, "-c", options.clients, "-j", threads, "-T", options.seconds
    )
    assert "number of failed transactions: 0 " in report, report
    return float(re.search(r"tps = ([\d.]+)", report)[1])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scale", type=int, default=4)
    parser.add_argument("--clients", type=int, default=4)
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--attempts", type=int, default=3)
    parser.add_argument("--quick", action="store_true", help="scale 1 and 3 seconds")
    options = parser.parse_args()
    if options.quick:
        options.scale, options.seconds = 1, 3
    # The extension's hooks must not slow down the server behind postgres_fdw.
    with Server(session_preload_libraries="") as remote:
        load(options.scale, remote)
        print(f"Scale {options.scale}, {options.clients} clients, {options.seconds} s each.\n")
        print("| script | Martlet, per second | compared with | ratio of the medians | target |")
        print("|---|---|---|---:|---:|")
        for script, other, target in COMPARISONS:
            pairs = [
                [rate(schema, script, options) for schema in ("shop", other)]
                for _ in range(options.attempts)
            ]
            own, theirs = zip(*pairs, strict=True)
            ratio = statistics.median(own) / statistics.median(theirs)
            lists = [", ".join(f"{value:.0f}" for value in rates) for rates in (own, theirs)]
            row = f"| {script} | {lists[0]} | {other}: {lists[1]} | {ratio:.2f} | {target} |"
            print(row, flush=True)


if __name__ == "__main__":
    main()
