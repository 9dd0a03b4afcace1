"""Measures one aggregate on a node, and in DuckDB and Spark beside the same rows in a file.

    make bench PARTS=queries
"""

import json
import random
import tempfile
from pathlib import Path

import duckdb
import martlet
import results
from harness import Node, require
from results import MANY_ROWS
from tables import spark_session, store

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


def rate(work):
    return MANY_ROWS / results.repeat(lambda: results.timed(work))


def measure_node(node):
    def query():
        response = node.send("GET", AGGREGATE)
        require(response.status == 200, response)

    rounds = results.alternate("/v1/query", rate, {"Martlet": query})
    return results.row("`/v1/query`", rounds["Martlet"], None)


def compare(title, run, file):
    ways = {"Martlet": lambda: run(SQL.format("orders")), "file": lambda: run(SQL.format(file))}
    require(ways["Martlet"]() == ways["file"](), f"{title} has two different results")
    return results.compare(title, rate, ways)


def measure_duckdb(table, file):
    duck = duckdb.connect(config={"autoinstall_known_extensions": False})
    duck.register("orders", table)
    types = {"channel": "text", "amount": "decimal(12,2)", "quantity": "bigint"}
    source = f"read_ndjson('{file}', columns={types})"
    return compare("DuckDB", lambda query: duck.sql(query).fetchall(), source)


def measure_spark(table, file):
    with spark_session("local[2]", file.parent / "spark", is_short=False) as session:
        columns = ["channel", "amount", "quantity"]
        frame = table.spark(session, columns=columns, where="quantity.lt.25", partitions=2)
        frame.createOrReplaceTempView("orders")
        session.read.schema(frame.schema).json(str(file)).createOrReplaceTempView("file")
        return compare("Spark", lambda query: session.sql(query).collect(), "file")


def main():
    with (
        tempfile.TemporaryDirectory(dir=results.FOLDER) as folder,
        Node(Path(folder, "node"), "--cores", "1", "--cache-size", "512MiB") as node,
    ):
        file = Path(folder, "orders.json")
        file.write_text("".join(f"{line}\n" for line in rows(MANY_ROWS)))
        with martlet.Client(node.url, timeout=600) as db, file.open() as lines:
            store(db, ((f"orders/{number:019}", line[:-1]) for number, line in enumerate(lines)))
        # After a restart all rows are in tables, as in a store that has run for a while.
        node.stop()
        node.start()
        with martlet.snapshot(node.url) as snapshot:
            table = snapshot.table("orders", SCHEMA)
            found = [measure_node(node), measure_duckdb(table, file), measure_spark(table, file)]
        size = file.stat().st_size // MANY_ROWS
    caption = f"A query filters, groups and sums {MANY_ROWS:,} rows of {size} bytes."
    results.save("queries", ["rows/s", "one node", "NDJSON file", "ratio"], found, caption)


if __name__ == "__main__":
    main()
