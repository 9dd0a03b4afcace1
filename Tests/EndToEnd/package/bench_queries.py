"""Measures queries, and DuckDB and Spark against the same rows in a file: make bench-queries.

Each line compares two ways in turns, three times, and shows all ratios. Compare only those of one
run. OPTIONS=--quick uses a fifth of the rows.
"""

import argparse
import contextlib
import http.client
import json
import random
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "Sources/Python"))

import duckdb
import martlet
from harness import PROGRAM, SMALL, Node, patience
from tables import spark_session, store

ATTEMPTS = 3
ARROW = "application/vnd.apache.arrow.stream"
SCHEMA = {
    "id": "int64",
    "customer": "int64",
    "channel": "text",
    "amount": "decimal(12,2)",
    "quantity": "int64",
    "day": "date",
    "city": "text",
    "paid": "bool",
    "comment": "text",
}
AGGREGATE = (
    "/v1/query?prefix=orders/&columns=channel:text,amount:decimal(12,2),quantity:int64"
    "&where=quantity.lt.25&group_by=channel&aggregates=count,sum.amount&timeout_ms=600000"
)
SQL = "select channel, count(*), sum(amount) from {} where quantity < 25 group by 1 order by 1"


def rows(count):
    chance = random.Random(1)
    words = ["quick", "final", "regular", "express", "pending", "careful", "silent", "special"]
    for number in range(count):
        row = {
            "id": number,
            "customer": chance.randrange(100_000),
            "channel": chance.choice(["air", "rail", "road", "sea"]),
            "amount": chance.randrange(10**6) / 100,
            "quantity": chance.randrange(50),
            "day": f"2026-{chance.randint(1, 12):02}-{chance.randint(1, 28):02}",
            "city": f"city {chance.randrange(1000)}",
            "paid": chance.random() < 0.9,
            "comment": " ".join(chance.choices(words, k=6)),
        }
        yield json.dumps(row, separators=(",", ":"))


class Bench:
    def __init__(self, folder, node, count):
        self.node, self.count, self.file = node, count, folder / "orders.json"
        self.file.write_text("".join(f"{line}\n" for line in rows(count)))
        with martlet.Client(node.url, timeout=patience(600)) as db, self.file.open() as lines:
            store(db, ((f"orders/{number:019}", line[:-1]) for number, line in enumerate(lines)))
        # After a restart all rows are in tables, as in a store that has run for a while.
        node.stop()
        node.start()
        self.snapshot = martlet.snapshot(node.url)
        self.table = self.snapshot.table("orders", SCHEMA)

    def request(self, target, body=None):
        """Discards the response, and returns its cursor."""
        link = http.client.HTTPConnection(
            self.node.url.removeprefix("http://"), timeout=patience(600)
        )
        with contextlib.closing(link):
            headers = {"Accept": ARROW, "Content-Type": "application/json"} if body else {}
            link.request("POST" if body else "GET", target, body and json.dumps(body), headers)
            response = link.getresponse()
            assert response.status == 200, response.read()
            while response.read(1 << 20):
                pass
            return response.getheader("Martlet-Next-Cursor")

    def read_arrow(self):
        columns = [{"name": name, "type": kind} for name, kind in SCHEMA.items()]
        body = {"prefix": "orders/", "columns": columns}
        while cursor := self.request("/v1/query", body):
            body["cursor"] = cursor

    def per_row(self, clock, work):
        """Returns a measurement in µs per row. It repeats the work for half a second."""

        def measure():
            before, rounds = clock(), 0
            while (spent := clock() - before) < 0.5:
                work()
                rounds += 1
            return spent * 1e6 / rounds / self.count

        return measure

    def node_cpu(self):
        def cost(target):
            return self.per_row(self.node.cpu_seconds, lambda: self.request(target))

        count, scan = cost("/v1/count?prefix=orders/"), cost("/v1/scan?prefix=orders/&stream=true")
        compare("node CPU, µs per row: aggregate / count", 2, cost(AGGREGATE), count)
        arrow = self.per_row(self.node.cpu_seconds, self.read_arrow)
        compare("node CPU, µs per row: 9 columns in Arrow / streamed scan", 0.5, arrow, scan)

    def duckdb(self):
        duck = duckdb.connect(config={"autoinstall_known_extensions": False})
        duck.register("orders", self.table)
        types = {"channel": "text", "amount": "decimal(12,2)", "quantity": "bigint"}
        queries = [SQL.format("orders"), SQL.format(f"read_ndjson('{self.file}', columns={types})")]
        assert duck.sql(queries[0]).fetchall() == duck.sql(queries[1]).fetchall()
        for title, clock in [
            ("DuckDB", time.process_time),
            ("DuckDB and the node", lambda: time.process_time() + self.node.cpu_seconds()),
        ]:
            ways = (self.per_row(clock, lambda q=q: duck.sql(q).fetchall()) for q in queries)
            compare(f"CPU of {title}, µs per row: Martlet / NDJSON file", 2, *ways)

    def spark(self):
        with spark_session("local[2]", self.file.parent / "spark", is_short=False) as session:
            columns = ["channel", "amount", "quantity"]
            frame = self.table.spark(session, columns=columns, where="quantity.lt.25", partitions=2)
            frame.createOrReplaceTempView("orders")
            session.read.schema(frame.schema).json(str(self.file)).createOrReplaceTempView("file")
            queries = [SQL.format(name) for name in ("orders", "file")]
            assert session.sql(queries[0]).collect() == session.sql(queries[1]).collect()
            ways = (
                self.per_row(time.monotonic, lambda q=q: session.sql(q).collect()) for q in queries
            )
            compare("Spark's time, µs per row: Martlet / JSON file", 1, *ways)

    def latency(self):
        command = [PROGRAM, "bench", self.node.url, "--json", "--keys", "1000", "--rate", "2000"]
        command += ["--connections", "4", "--warmup", "300ms", "--duration", "2s", "--load"]

        def alone():
            result = json.loads(subprocess.run(command, check=True, capture_output=True).stdout)
            return result["latency_us"][0]["p99"]

        def during_queries():
            has_ended = threading.Event()

            def repeat():
                while not has_ended.is_set():
                    self.request(AGGREGATE)

            with ThreadPoolExecutor(2) as pool:
                queries = [pool.submit(repeat) for _ in range(2)]
                try:
                    return alone()
                finally:
                    has_ended.set()
                    for query in queries:
                        query.result()

        compare("p99 of a GET, µs: during two queries / alone", 2, during_queries, alone)


def compare(title, goal, measured, reference):
    pairs = [(measured(), reference()) for _ in range(ATTEMPTS)]
    medians = " / ".join(f"{statistics.median(each):.2f}" for each in zip(*pairs, strict=True))
    ratios = [first / second for first, second in pairs]
    shown = ", ".join(f"{ratio:.2f}" for ratio in ratios)
    verdict = "met" if statistics.median(ratios) <= goal else "missed"
    print(f"| {title} | {medians} | {shown} | at most {goal}: {verdict} |", flush=True)


def main():
    parts = ["node_cpu", "duckdb", "latency", "spark"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--quick", dest="rows", action="store_const", const=200_000)
    parser.add_argument("--only", choices=parts, action="append")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        with Node(Path(name) / "node", *SMALL, "--cache-size", "512MiB") as node:
            bench = Bench(Path(name), node, options.rows)
            print(f"{options.rows} rows of {bench.file.stat().st_size // options.rows} bytes\n")
            print("| comparison | medians | ratios | target |\n|---|---:|---:|---|")
            for part in options.only or parts:
                getattr(bench, part)()


if __name__ == "__main__":
    main()
