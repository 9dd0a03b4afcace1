"""What the tables cost as a whole: a load with its compactions, long and cold reads, and history.

    make bench-storage EARLIER="old/martlet older/martlet" ROWS=200000

The programs take turns with the same data, of five times ROWS rows. All times are CPU seconds of
the node, so other work on the machine changes them little.
"""

import json
import random
import sys
import tempfile
import time
from pathlib import Path

from harness import MIB, PROGRAM, Node, require, until
from results import MANY_ROWS

BATCH_ROWS, COLD_READS, DOCUMENTS, VERSIONS = 1000, 20_000, 1000, 20
#: Far less than the rows, so that reads unpack their blocks.
OPTIONS = ("--cores", "1", "--cache-size", "16MiB")

chance = random.Random(1)
WORDS = ["".join(chance.choices("etaoinshrdlucmfw", k=chance.randint(3, 9))) for _ in range(5000)]


def document(chance, word_count):
    return {
        "email": f"{chance.choice(WORDS)}@example.org",
        "city": chance.choice(WORDS[:200]),
        "credit": chance.randrange(100_000),
        "token": chance.randbytes(16).hex(),
        "note": " ".join(chance.choices(WORDS, k=word_count)),
    }


def write(client, pairs):
    ops = [{"op": "put", "key": key, "value": json.dumps(value)} for key, value in pairs]
    results = client.succeed("POST", "/v1/batch?timeout_ms=100000", {"ops": ops})
    require(results["failed"] == 0, "a put has failed")


def settle(node):
    """Waits until the node uses less than a twentieth of a core."""

    def is_idle():
        before = node.cpu_seconds()
        time.sleep(2)
        return node.cpu_seconds() - before < 0.1

    until(is_idle, "the end of the compactions", seconds=600)


def restart(node):
    """Empties the cache and flushes the memtables. Returns the MiB of the tables."""
    node.stop()
    size = node.data_bytes()
    node.start()
    settle(node)
    return size / MIB


def seconds_of(node, work):
    before = node.cpu_seconds()
    with node.connect() as client:
        work(client)
    return node.cpu_seconds() - before


def measure_rows(node):
    chance = random.Random(2)
    keys = [f"rows/{number:09}" for number in chance.sample(range(MANY_ROWS), MANY_ROWS)]

    def load(client):
        for start in range(0, MANY_ROWS, BATCH_ROWS):
            write(client, [(key, document(chance, 20)) for key in keys[start : start + BATCH_ROWS]])
        settle(node)

    def count(client):
        found = client.succeed("GET", "/v1/count?prefix=rows/&timeout_ms=100000")["count"]
        require(found == MANY_ROWS, f"{found} rows were counted")

    def read(client):
        for key in keys[:COLD_READS]:
            client.succeed("GET", f"/v1/kv/{key}")

    return {
        "load with compactions, s": seconds_of(node, load),
        "tables of the rows, MiB": restart(node),
        "count, s": seconds_of(node, count),
        f"{COLD_READS:,} cold reads, s": seconds_of(node, read),
    }


def measure_history(node):
    chance = random.Random(3)
    documents = {f"docs/{n}": document(chance, chance.randint(120, 850)) for n in range(DOCUMENTS)}
    with node.connect() as client:
        # All versions of a document are in one memtable, and so in one table.
        for key, value in documents.items():
            write(client, [(key, value | {"credit": version}) for version in range(VERSIONS)])
    return {f"tables of {VERSIONS} similar versions, MiB": restart(node)}


def measure(program):
    figures = {}
    for part in (measure_rows, measure_history):
        with (
            tempfile.TemporaryDirectory() as folder,
            Node(folder, *OPTIONS, program=program) as node,
        ):
            figures |= part(node)
    return figures


if __name__ == "__main__":
    programs = [PROGRAM, *map(Path, sys.argv[1:])]
    columns = [measure(program) for program in programs]
    print("| |", " | ".join(Path(program).name for program in programs), "|")
    print("|---" + "|---:" * len(programs) + "|")
    for title in columns[0]:
        print(f"| {title} |", " | ".join(f"{column[title]:.2f}" for column in columns), "|")
