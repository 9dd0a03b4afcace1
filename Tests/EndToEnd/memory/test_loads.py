"""A node with the least memory that it asks for survives every load, and loses nothing."""

import pytest
from harness import MIB, until
from heavy_clients import Crowd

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


@pytest.mark.long
def test_three_nodes(start_limited):
    first = start_limited(LEAST_MEBIBYTES)
    others = [start_limited(LEAST_MEBIBYTES, "--join", first.url) for _ in range(2)]

    def roles():
        return [store["role"] for store in first.get("/v1/stores")["stores"]]

    until(lambda: len(roles()) == 3 and "learner" not in roles(), "three voters")
    write_beside_scans_and_watches(Crowd(first, *others), 12)


def start_with_full_cache(start_limited, mebibytes=LEAST_MEBIBYTES):
    crowd = Crowd(start_limited(mebibytes))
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
