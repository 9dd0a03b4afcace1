# Compares versioned keys with raw keys on the same node, and transactions with those of etcd.
#
#   make bench                            after the clusters
#   ROUNDS=5 SECONDS=2 python3 Tests/Bench/versions.py
#   EARLIER=PROGRAM python3 Tests/Bench/versions.py     also compares raw rates with that program
#
# Measures one node, then the leader of three. Compare only the ratios of one run.
import datetime
import json
import os
import shutil
import tempfile

import bench
import cluster
import load
import peers
from peers import JSON, KEYS, VALUE, Request, b64, key

EARLIER = os.environ.get("EARLIER")


class Space:
    """A set of requests to a running server."""

    def __init__(self, server, requests):
        self.name = server.name
        self.port = server.port
        self.requests = requests


def other(index):
    return key((index + KEYS // 2) % KEYS)


def versioned(server):
    def txn(*keys):
        return json.dumps({
            "compare": [{"key": k, "exists": True} for k in keys],
            "then": [{"op": "put", "key": k, "value": VALUE.decode()} for k in keys]}).encode()

    for start in range(0, KEYS, 1000):
        ops = [{"op": "put", "key": key(i), "value": VALUE.decode()}
               for i in range(start, start + 1000)]
        server.call("POST", "/v1/batch", json.dumps({"ops": ops}).encode(), JSON)
    return Space(server, {
        "get": Request("GET", lambda i: f"/v1/kv/{key(i)}"),
        "put": Request("PUT", lambda i: f"/v1/kv/{key(i)}", lambda i: VALUE),
        "compare": Request("POST", lambda i: "/v1/txn", lambda i: txn(key(i)), JSON),
        "transfer": Request("POST", lambda i: "/v1/txn", lambda i: txn(key(i), other(i)), JSON),
    })


def etcd(server):
    def txn(*keys):
        return json.dumps({
            "compare": [{"key": b64(k), "target": "CREATE", "result": "GREATER",
                         "createRevision": "0"} for k in keys],
            "success": [{"requestPut": {"key": b64(k), "value": b64(VALUE)}} for k in keys],
        }).encode()

    return Space(server, {
        "compare": Request("POST", lambda i: "/v3/kv/txn", lambda i: txn(key(i)), JSON),
        "transfer": Request("POST", lambda i: "/v3/kv/txn", lambda i: txn(key(i), other(i)), JSON),
    })


def rows():
    def over_h1(kind):
        return lambda space: load.wrk(space, space.requests[kind], bench.SECONDS)

    spaces = ["martlet", "raw", "earlier"]
    return [
        bench.Row("get", "GET", over_h1("get"), spaces, {"raw": 0.9}),
        bench.Row("put", "durable PUT", over_h1("put"), spaces, {"raw": 0.8}),
        bench.Row("compare", "compare and put, one key", over_h1("compare"), ["martlet", "etcd"],
                  {"etcd": 8}),
        bench.Row("transfer", "compare and put, two keys", over_h1("transfer"),
                  ["martlet", "etcd"], {"etcd": 8}),
    ]


def measure(work, kinds):
    table, servers, spaces = rows(), [], {}
    try:
        for kind in kinds:
            server = kind(work, bench.PORT)
            if server.missing():
                continue
            servers.append(server)
            server.start()
            server.fill()
            if server.name == "martlet":
                spaces["martlet"], spaces["raw"] = versioned(server), server
            else:
                spaces["etcd"] = etcd(server)
        if EARLIER:
            server = kinds[0](os.path.join(work, "earlier"), bench.PORT + 100)
            server.programs = (os.path.abspath(EARLIER),)
            servers.append(server)
            server.start()
            server.fill()
            spaces["earlier"] = server
        bench.measure_rounds(table, spaces)
    finally:
        for server in servers:
            server.stop()
    return table


def report(tables):
    lines = [
        f"{datetime.date.today()}, {bench.machine()}; {bench.versions()}; HTTP/1.1, 64 connections,"
        " load generator on the same machine.",
        f"`ROUNDS={bench.ROUNDS} SECONDS={bench.SECONDS} python3 Tests/Bench/versions.py`, medians:"
        " requests per second, and the ratios of each round.", "",
        "| nodes | request | /v1/kv, /v1/txn | /v1/raw | etcd | ratio (to reach) |",
        "|---|---|---:|---:|---:|---|"]
    for nodes, table in tables.items():
        for row in table:
            ratios = [f"{row.ratio(peer):.2f} × {peer} (≥ {target})"
                      for peer, target in row.targets.items() if row.ratio(peer)]
            if ratio := row.ratio("earlier", of="raw"):
                ratios.append(f"raw: {ratio:.2f} × the earlier program (≥ 0.97)")
            cells = [bench.number(row.median(name)) for name in ("martlet", "raw", "etcd")]
            lines.append(f"| {nodes} | {row.title} | {' | '.join(cells)} | {', '.join(ratios)} |")
    return "\n".join(lines) + "\n"


def run():
    os.makedirs(bench.FOLDER, exist_ok=True)
    tables = {}
    for nodes, kinds in [(1, (peers.Martlet, peers.Etcd)),
                         (3, (cluster.MartletCluster, cluster.EtcdCluster))]:
        work = tempfile.mkdtemp(dir=bench.FOLDER)
        try:
            tables[nodes] = measure(work, kinds)
        finally:
            shutil.rmtree(work)
    text = report(tables)
    stamp = datetime.datetime.now().strftime("%Y%m%d-%H%M%S")
    with open(os.path.join(bench.FOLDER, f"{stamp}-versions.md"), "w") as file:
        file.write(text)
    print(text)


if __name__ == "__main__":
    run()
