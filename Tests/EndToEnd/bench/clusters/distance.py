# Three nodes with 2 ms and 30 ms between them, beside etcd behind the same relays.
#
#   make bench bench-docs PARTS=distance TABLES="distance hot-key"
#
# The client is beside the store that leads all 50 regions, or beside etcd's leader. The second
# table compares increments of one key with those of many, in one region.
import contextlib
import json
import tempfile
from typing import Any

import across
import bench
import cluster
import idempotency
import load
import peers
import results
import spaces
import splitting
from harness.relay import Link, Relay

MILLISECONDS = (2, 30)
LINK = Link()
RELAYS = contextlib.ExitStack()
# The title of each row, its request in across.py, and what Martlet's script adds.
ROWS = [
    ("GET", "get", ""),
    ("PUT", "put", ""),
    ("PUT with `Idempotency-Key`", "put", idempotency.NEW_KEYS),
    ("two keys in two regions, with `Idempotency-Key`", "across", idempotency.NEW_KEYS),
]


def relayed(port: int) -> str:
    return RELAYS.enter_context(Relay(port, lambda _: LINK)).url


class Martlet(splitting.Versioned):
    def serve(self, node: int, *options: str) -> None:
        address = relayed(self.ports[node])
        super().serve(node, *options, "--advertise", address, "--label", f"zone={node}")


class Etcd(cluster.EtcdCluster):
    def advertised(self, port: int) -> str:
        return relayed(port)


def alternate(title: str, subjects: dict[str, Any], connections: int) -> dict[str, Any]:
    """Each subject has a server, a request and a script."""
    with contextlib.ExitStack() as stack:
        prepared = {}
        for name, (server, request, script) in subjects.items():
            folder = stack.enter_context(tempfile.TemporaryDirectory())
            prepared[name] = (server, load.write_script(folder, request, script))

        def measure(subject: Any) -> Any:
            return load.run_wrk(*subject, results.SECONDS, connections, "--timeout", "30s")

        return results.alternate(title, measure, prepared)


def increments(count: int) -> peers.Request:
    def body(index: int) -> bytes:
        return json.dumps({"key": f"counter{index}"}).encode()

    return peers.Request("POST", lambda _: "/v1/increment", body, peers.JSON, count)


def hot_key(title: str, nodes: splitting.Nodes) -> list[Any]:
    subjects = {"one": (nodes, increments(1), ""), "many": (nodes, increments(peers.KEYS), "")}
    return results.row(title, *alternate(title, subjects, 64).values())


def latencies(ours: Martlet, etcd: Etcd | None, milliseconds: int) -> list[list[Any]]:
    LINK.round_trip, rows = milliseconds / 1000, []
    for title, kind, script in ROWS:
        subjects = {"Martlet": (ours, across.request_for(kind, ours), script)}
        if etcd:
            etcd.port, _ = etcd.roles(etcd.ports)
            subjects["etcd"] = (etcd, across.request_for(kind, etcd), "")
        figures = alternate(title, subjects, 1)
        both = [figures["Martlet"], figures.get("etcd")]
        rows.append(results.row(f"{milliseconds} ms: {title}", *both, "p50"))
    return rows


def run() -> None:
    with bench.running(splitting.Versioned, 100) as near:
        rates = [hot_key("no delay", near)]
    with RELAYS, bench.running(Martlet) as ours, contextlib.ExitStack() as stack:
        ours.call("PATCH", "/v1/settings", b'{"leader_zone": "1"}', peers.JSON)
        for milliseconds in MILLISECONDS:
            LINK.round_trip = milliseconds / 1000
            rates.append(hot_key(f"{milliseconds} ms", ours))
        titles = ["increments/s of 64 clients", "one key", "many keys", "one ÷ many"]
        results.save("hot-key", titles, rates)

        LINK.round_trip = 0
        spaces.fill(ours)
        for number in range(1, across.REGIONS):
            ours.split(peers.key(number * peers.KEYS // across.REGIONS))
        if etcd := stack.enter_context(bench.running(Etcd)) if peers.find("etcd") else None:
            etcd.fill()
        cluster.wait("the leaders", lambda: ours.leader_count(1) >= across.REGIONS, seconds=60)
        rows = [row for each in MILLISECONDS for row in latencies(ours, etcd, each)]
        results.save("distance", ["median latency, ms", "Martlet", "etcd", "Martlet ÷ etcd"], rows)


if __name__ == "__main__":
    run()
