"""The load from which make/optimise learns which code is hot, on three nodes of MARTLET_PROGRAM.

Its argument is the folder for their profiles and logs. Code that this load does not reach is
optimised for size, so each common kind of request belongs here.
"""

import random
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import Client, Cluster, Node
from indexes.declared import Json, declare

# Enough clients for requests to share syncs and messages, as they do on a busy node.
CLIENTS_PER_NODE = 6
# The rounds of each client, which together outweigh the start of the nodes by far.
ROUNDS = 40
# The rows of each client's bulk commit: more than an ordinary commit of one phase may have.
BULK_ROWS = 1200
# The jobs that a client adds to its queue in each round.
JOBS = 8
# Each is a region. The last one has the indexes.
TABLES = ("a/", "b/", "c/", "d/")
NAME, TEAM = ({"name": name, "type": "text"} for name in ("name", "team"))
AGE = {"name": "age", "type": "int64"}
INDEXES = {
    "name": {"columns": [NAME], "unique": True},
    "oldest": {"columns": [TEAM, AGE | {"descending": True}]},
}


def load_raw_keys(cluster: Cluster) -> None:
    size = ("--keys", 2000, "--duration", "1s", "--warmup", "0s")
    http1, http2 = ("--connections", 32), ("--http", 2, "--connections", 4, "--streams", 8)
    cluster.command("bench", "--load", *size)
    for node, http in zip(cluster, (http1, http1, http2), strict=True):
        for workload in ("get", "put", "scan --scan-limit 100", "batch"):
            options = workload.split()
            cluster.command("bench", "--workload", *options, *size, *http, through=node)


def send_round(client: Client, keys: list[str], age: int) -> None:
    rows = {key: {"name": key, "team": f"t{age % 4}", "age": age, "note": "x" * 80} for key in keys}
    puts = [{"op": "put", "key": key, "value_json": row} for key, row in rows.items()]
    gets = [{"op": "get", "key": key} for key in keys]

    def write(method: str, path: str, body: Json) -> None:
        # The client libraries send this header with each write, and curl does not.
        headers = {"Idempotency-Key": str(uuid.uuid4())} if age % 2 else {}
        client.succeed(method, path, body, headers)

    for key, row in rows.items():
        write("PUT", f"/v1/kv/{key}", row)
    for key in keys * 3:
        client.succeed("GET", f"/v1/kv/{key}")
    client.succeed("POST", "/v1/batch", {"ops": gets})

    for ops in (puts[:1], puts[:2], puts[:3]):
        write("POST", "/v1/txn", {"then": ops})
    write("POST", "/v1/txn", {"compare": [{"key": keys[0], "exists": True}], "then": puts})
    version = client.succeed("GET", "/v1/version")["version"]
    write("POST", "/v1/commit", {"read_version": version, "ops": puts[:2]})
    begun = client.succeed("POST", "/v1/txns", {"ops": [gets[0] | {"lock": True}]})
    client.succeed("GET", f"/v1/kv/{keys[1]}?txn={begun['txn_id']}")
    client.succeed("POST", f"/v1/batch?txn={begun['txn_id']}", {"ops": puts[1:2]})
    client.succeed("POST", f"/v1/txns/{begun['txn_id']}/commit", {"ops": puts[:1]})

    table = TABLES[age % len(TABLES)]
    client.succeed("GET", f"/v1/scan?prefix={table}&limit=100")
    send_queries(client, table, rows[keys[-1]])


def send_queries(client: Client, table: str, row: Json) -> None:
    """Sends a filter, lookups by a unique value, sorted pages and a count."""

    def ask(prefix: str, member: str, **more: object) -> None:
        where = [{"column": member, "op": "eq", "value": str(row[member])}]
        query = {"prefix": prefix, "columns": [NAME, TEAM, AGE], "where": where}
        client.succeed("POST", "/v1/query", query | more)

    ask(table, "age")
    oldest = [{"column": "age", "descending": True}]
    for select in (["_key", "_value"], ["name", "age"]):
        for _ in range(4):
            ask(TABLES[-1], "name", select=select, limit=1)
        ask(TABLES[-1], "team", select=select, order_by=oldest, limit=20)
    ask(TABLES[-1], "team", aggregates=[{"op": "count"}])


def send_conditions(client: Client, prefix: str) -> None:
    """Books a free range, and takes, patches and deletes the jobs of a queue."""

    def jobs(state: str) -> Json:
        where = [{"column": "team", "op": "eq", "value": state}]
        return {"prefix": prefix, "matching": {"columns": [TEAM], "where": where}}

    job = {"op": "insert", "prefix": prefix, "value_json": {"team": "new", "age": 0}}
    free = [jobs("new") | {"exists": False}]
    client.succeed("POST", "/v1/txn", {"compare": free, "then": [job] * JOBS})
    take = {"op": "merge", "value_json": {"team": "taken"}, "limit": 1, "return_entry": True}
    step = {"op": "increment", "path": "/age", "value": 1}
    for operation in (
        jobs("new") | take,
        jobs("new") | {"op": "patch", "value_json": [step]},
        jobs("new") | {"op": "delete", "limit": JOBS},
        jobs("taken") | {"op": "delete"},
    ):
        headers = {"Idempotency-Key": str(uuid.uuid4())}
        client.succeed("POST", "/v1/txn", {"then": [operation]}, headers)


def send_bulk(client: Client, prefix: str) -> None:
    """Commits many new keys of one region."""
    row = {"op": "put", "value_json": {"note": "x" * 80}}
    ops = [row | {"key": f"{prefix}{number:05}"} for number in range(BULK_ROWS)]
    version = client.succeed("GET", "/v1/version")["version"]
    client.succeed("POST", "/v1/commit", {"read_version": version, "ops": ops})


def load_versioned_keys(cluster: Cluster) -> None:
    """`martlet bench` knows only raw keys. Each client has its own keys, so no commit conflicts."""

    def work(number: int, node: Node) -> None:
        chance = random.Random(number)
        with node.connect() as client:
            for turn in range(ROUNDS):
                keys = [f"{table}{chance.randrange(ROUNDS)}-{number}" for table in TABLES]
                send_round(client, keys, chance.randrange(100))
                send_conditions(client, f"{TABLES[turn % len(TABLES)]}jobs/{number}/")
            send_bulk(client, f"0/{number}/")

    nodes = cluster.nodes * CLIENTS_PER_NODE
    with ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(work, range(len(nodes)), nodes))


def main(folder: Path) -> None:
    with Cluster(options=("--cores", "2", "--cache-size", "64MiB"), folder=folder) as cluster:
        # A node writes no profile when it ends, so %c maps the counters to their file.
        cluster.variables["LLVM_PROFILE_FILE"] = f"{folder}/%p%c.profraw"
        cluster.create(3)
        for table in TABLES:
            cluster.split(table, "kv")
        cluster.spread_leaders()
        for name, index in INDEXES.items():
            declare(cluster[0], index | {"prefix": TABLES[-1]}, name)
        load_raw_keys(cluster)
        load_versioned_keys(cluster)
        for table in TABLES[1:]:
            cluster.command("region", "merge", "--kv", table)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
