"""A node with the least memory that it asks for survives every load, and loses nothing."""

import re
import subprocess

import pytest
from control_groups import LimitedNode, limited
from harness import MIB, WAIT_SECONDS, Node, until
from heavy_clients import TEXT, Crowd, value

LEAST_MEBIBYTES = 512
PAGE = "/v1/scan?prefix=k/&encoding=base64"
SCAN = PAGE + "&stream=true"
BATCH = "/v1/batch?encoding=base64"
WATCH = "/v1/watch?prefix=k/&encoding=base64"


def survive(crowd, writers, others=()):
    crowd.run(writers, others)
    crowd.check()
    peaks = [node.peak_mebibytes for node in crowd.nodes]
    print(f"peak {peaks} MiB, {crowd.refusals} refusals, served {dict(crowd.served)}")


def write_beside_scans_and_watches(crowd, values_each):
    writers = [
        [crowd.put(f"/v1/{'kv' if w % 4 else 'raw/kv'}/k/{w}-{n}") for n in range(values_each)]
        for w in range(64)
    ]
    readers = [crowd.read(PAGE), crowd.stream(SCAN), crowd.stream(WATCH)] * 4
    idlers = [crowd.stream(path, is_reading=False) for path in (SCAN, WATCH)] * 4
    survive(crowd, writers, readers + idlers)
    assert all(crowd.served[path] for path in (PAGE, SCAN, WATCH))


@pytest.mark.parametrize("values_each", [8, pytest.param(64, marks=pytest.mark.long)])
def test_64_writers_of_1_mib_beside_scans_and_watches(start_limited, values_each):
    write_beside_scans_and_watches(Crowd(start_limited(LEAST_MEBIBYTES)), values_each)


@pytest.mark.long
def test_further_event_loops_with_their_least_memory(start_limited):
    write_beside_scans_and_watches(Crowd(start_limited(1024, "--cores", "3")), 24)


def start_three(start_limited, *options):
    first = start_limited(LEAST_MEBIBYTES, *options)
    others = [start_limited(LEAST_MEBIBYTES, *options, "--join", first.url) for _ in range(2)]

    def roles():
        return [store["role"] for store in first.get("/v1/stores")["stores"]]

    until(lambda: len(roles()) == 3 and "learner" not in roles(), "three voters")
    return first, *others


@pytest.mark.long
def test_three_nodes(start_limited):
    write_beside_scans_and_watches(Crowd(*start_three(start_limited)), 12)


def start_with_full_cache(start_limited, mebibytes=LEAST_MEBIBYTES, *options):
    crowd = Crowd(start_limited(mebibytes, *options))
    crowd.run([[crowd.put(f"/v1/kv/k/{n}") for n in range(mebibytes // 3)]])
    crowd.check()
    return Crowd(*crowd.nodes)


@pytest.mark.long
def test_the_largest_bodies(start_limited):
    crowd = start_with_full_cache(start_limited)
    writers = [[crowd.transaction(f"k/{w}-{n}-", 15, MIB) for n in range(3)] for w in range(16)]
    survive(crowd, writers, [crowd.stream(WATCH)] * 2)


@pytest.mark.long
@pytest.mark.parametrize(("mebibytes", "watches"), [(LEAST_MEBIBYTES, 0), (1024, 2)])
def test_the_largest_open_transactions(start_limited, mebibytes, watches):
    crowd = start_with_full_cache(start_limited, mebibytes)
    writers = [[crowd.open_transaction(f"k/{w}-{n}-", 63) for n in range(3)] for w in range(2)]
    survive(crowd, writers, [crowd.read(PAGE)] + [crowd.stream(WATCH)] * watches)


@pytest.mark.long
def test_the_largest_responses(start_limited):
    crowd = start_with_full_cache(start_limited)
    gets = [[{"op": "get", "key": f"k/{r + n}"} for n in range(15)] for r in range(64)]
    batches = [crowd.read(BATCH, {"ops": ops}) for ops in gets]
    writers = [[crowd.put(f"/v1/kv/k/w{w}-{n}", 4 * MIB) for n in range(3)] for w in range(8)]
    survive(crowd, writers, batches + [crowd.read(PAGE), crowd.stream(SCAN)] * 32)
    assert crowd.served[BATCH]


def test_a_response_above_the_shared_limit_is_sent(start_limited):
    node = start_limited(LEAST_MEBIBYTES)
    for number in range(10):
        node.succeed("PUT", f"/v1/kv/k/{number}", value(number, 4 * MIB))
    response = node.send(
        "POST", BATCH, {"ops": [{"op": "get", "key": f"k/{n}"} for n in range(10)]}
    )
    assert response.status == 200
    assert len(response.body) > node.get("/v1/limits")["unsent_response_bytes"]


def test_uploads_that_share_http2_connections_never_stall(start_limited, tmp_path):
    node = start_limited(LEAST_MEBIBYTES)
    (tmp_path / "value").write_bytes(value("k"))
    load = ["h2load", "-n256", "-c4", "-m32", "-H:method: PUT", f"-d{tmp_path}/value"]
    command = [*load, f"--log-file={tmp_path}/log", f"{node.url}/v1/kv/k"]
    subprocess.run(command, check=True, capture_output=True, timeout=WAIT_SECONDS)
    statuses = re.findall(r"\t(\S+)\t", (tmp_path / "log").read_text())
    assert len(statuses) == 256 and "200" in statuses and set(statuses) <= {"200", "429"}
    assert node.metric("martlet_http_timeouts_total", "body") == 0


@pytest.mark.long
def test_a_killed_node_starts_again_with_the_least_memory(tmp_path):
    """It first has ample memory, so it leaves the largest logs to read."""
    with Node(tmp_path) as node, limited(LEAST_MEBIBYTES) as words:
        crowd = Crowd(node)
        crowd.run([[crowd.put(f"/v1/kv/k/{w}-{n}") for n in range(12)] for w in range(64)])
        node.kill()
        with LimitedNode(tmp_path, words) as small:
            crowd.nodes = [small]
            crowd.check()
            print(f"peak {small.peak_mebibytes} MiB")


@pytest.mark.long
def test_queries_with_the_most_groups(start_limited):
    """Each keeps its groups while it waits for its next step."""
    crowd = start_with_full_cache(start_limited)
    for first in range(0, 100_000, 5_000):
        rows = (
            (n, {"name": TEXT[n % 9_000 : n % 9_000 + 700]}) for n in range(first, first + 5_000)
        )
        puts = [{"op": "put", "key": f"t/{n:05}", "value_json": row} for n, row in rows]
        crowd.nodes[0].succeed("POST", "/v1/txn", {"then": puts})
    query = {"prefix": "t/", "columns": [{"name": "name", "type": "text"}], "group_by": ["name"]}
    ask = crowd.read(
        "/v1/query", query | {"aggregates": [{"op": "count"}]}, {"Request-Timeout": "600"}
    )
    survive(crowd, [[ask]] * 40)


@pytest.mark.long
def test_a_follower_that_stops_and_catches_up(start_limited):
    first, second, third = start_three(start_limited)
    crowd = Crowd(first, second)
    with third.frozen():
        write_beside_scans_and_watches(crowd, 8)
    for path, expected in crowd.acknowledged.items():
        own_copy = f"{path}?consistency=eventual"
        until(lambda p=own_copy, e=expected: third.send("GET", p).body == e(), "the follower")
    print(f"peak {[node.peak_mebibytes for node in (first, second, third)]} MiB")
