"""Bookings, a queue and a migration on three nodes, while the leader of all regions is killed."""

import collections
import contextlib
import http.client
import itertools
import random
import re
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from declared import Json, declare
from harness import LOOPS, MIB, SEED, Client, Cluster, Node, guarantee, until
from harness.busy import require_bounded_steps
from matching_rows import STATE, Table, condition, increment, named, returning, sizes, steps, where
from open_txns import background, ok

CLIENTS = 16
ROOMS = 20
FROM, TO = ({"name": name, "type": "int64"} for name in ("from", "to"))
#: The least memory that the manual gives for so many event loops.
PEAK_BYTES = (256 + 256 * LOOPS) * MIB


class Caller:
    """One client. It repeats each transaction under its name, at one node after another."""

    def __init__(self, cluster: Cluster, number: int) -> None:
        self.clients = collections.deque(Client(node.url) for node in cluster)
        self.clients.rotate(number)

    def close(self) -> None:
        for client in self.clients:
            client.close()

    def txn(self, body: Json) -> Json:
        name = named()

        def attempt() -> Json | None:
            with contextlib.suppress(OSError, http.client.HTTPException):
                response = self.clients[0].send("POST", "/v1/txn?encoding=json", body, name)
                if response.status not in (429, 503, 504):
                    return ok(response).json()
            self.clients.rotate()
            return None

        return until(attempt, "the outcome of a transaction")

    def run(self, op: Json) -> Json:
        return self.txn({"then": [op]})["results"][0]


def peak_bytes(node: Node) -> int:
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) << 10


def run_with_a_kill(
    cluster: Cluster, works: list[Callable[[Caller], Iterator[None]]], half: int
) -> None:
    """Each work yields after each success. The leader dies after `half` of these, and returns."""
    victim, successes, is_failed = cluster[0], [], threading.Event()
    for region in cluster.regions():
        cluster.transfer_leader(region["region_id"], victim.id)

    def run(number: int) -> None:
        with contextlib.closing(Caller(cluster, number)) as caller:
            for _ in works[number](caller):
                successes.append(number)
                # The clients themselves choose the moment, so they cannot finish before it.
                if next(counter) == half:
                    peaks.append(peak_bytes(victim))
                    require_bounded_steps(victim)
                    victim.kill()
                if is_failed.is_set():
                    return

    counter, peaks = itertools.count(1), []
    futures = [background(run, number) for number in range(len(works))]
    try:
        # Only a standstill reaches the limit of a wait.
        while not all(each.done() for each in futures):
            seen = len(successes)
            until(
                lambda seen=seen: len(successes) > seen or all(each.done() for each in futures),
                "a further success",
                pause=0.1,
            )
            for future in filter(lambda each: each.done(), futures):
                future.result()
    finally:
        is_failed.set()
    for future in futures:
        future.result()
    assert peaks, "The leader was not killed."
    cluster.start([victim])
    require_bounded_steps(*cluster)
    peaks += map(peak_bytes, cluster)
    print(f"peak memory in MiB: {[peak // MIB for peak in peaks]}")
    assert max(peaks) < PEAK_BYTES


def overlap(one: Json, other: Json) -> bool:
    return one["room"] == other["room"] and one["from"] < other["to"] and other["from"] < one["to"]


def booking_of(wish: Json) -> Json:
    """An inserted key is the last of its room, whereas a named one may be in an earlier region."""
    room = f"rooms/{wish['room']:02}/"
    clash = [condition(FROM, "lt", wish["to"]), condition(TO, "gt", wish["from"])]
    free = {"prefix": room, "exists": False, "matching": {"columns": [FROM, TO], "where": clash}}
    is_inserted = wish["client"] % 2
    place = {"prefix": room} if is_inserted else {"key": f"{room}{wish['client']:x}-{wish['try']}"}
    op = {"op": "insert" if is_inserted else "put", "value_json": wish} | place
    return {"compare": [free], "then": [op]}


@sizes(400, 8000)
@pytest.mark.parametrize("is_indexed", [False, True])
def test_sixteen_clients_book_rooms_without_an_overlap(
    cluster: Cluster, is_indexed: bool, size: int
) -> None:
    table = Table(cluster, "rooms/").create()
    # Two rooms have several regions.
    for border in ("rooms/00/4", "rooms/00/a", "rooms/07/8", "rooms/14/"):
        cluster.split(border, "kv")
    if is_indexed:
        declare(table.node, {"prefix": table.prefix, "columns": [TO], "per_folder": True}, "to")
    booked, refused = [], []

    def book(client: int, caller: Caller) -> Iterator[None]:
        # All clients want the same room at about the same hour.
        draw = random.Random(SEED + client)
        for number in range(size // CLIENTS):
            start = number // ROOMS * 6 + draw.randrange(8)
            wish = {"room": number % ROOMS, "from": start, "to": start + draw.randint(1, 3)}
            wish |= {"client": client, "try": number}
            (booked if caller.txn(booking_of(wish))["succeeded"] else refused).append(wish)
            yield

    works = [lambda caller, client=client: book(client, caller) for client in range(CLIENTS)]
    run_with_a_kill(cluster, works, size // 2)
    stored = list(table.rows().values())
    guarantee(sorted(stored, key=str) == sorted(booked, key=str), "a booking is lost or unknown")
    for pair in itertools.combinations(stored, 2):
        guarantee(not overlap(*pair), f"a double booking: {pair}")
    for wish in refused:
        guarantee(any(overlap(wish, each) for each in stored), f"{wish} was refused without cause")
    assert len(booked) >= ROOMS and len(refused) >= ROOMS


def query_rows(table: Table, body: Json) -> Iterator[Json]:
    cursor: Json = {}
    for _ in range(1000):
        page = table.node.succeed("POST", "/v1/query", {"prefix": table.prefix} | body | cursor)
        yield from page["rows"]
        if "next_cursor" not in page:
            return
        cursor = {"cursor": page["next_cursor"]}
    pytest.fail(f"{body} has no last page")


@sizes(400, 30_000)
def test_sixteen_workers_take_each_job_exactly_once(cluster: Cluster, size: int) -> None:
    table = Table(cluster, "jobs/", is_indexed=True).create()
    cluster.split(table.key(size * 3 // 4), "kv")
    table.write(*(table.put(number, {"state": "new"}) for number in range(size)))
    taken = []

    def take(worker: int, caller: Caller) -> Iterator[None]:
        claim = {"op": "merge", "value_json": {"state": "taken", "worker": worker}}
        op = returning(table.over(claim, limit=1))
        # Each search begins at the head of the queue, where all workers meet.
        while job := next(filter(lambda each: each["count"], steps(caller.run, op)), None):
            (entry,) = job["entries"]
            assert entry["value_json"] == claim["value_json"]
            taken.append({"_key": entry["key"], "worker": worker})
            guarantee(len(taken) <= size, "a job was taken twice")
            yield

    works = [lambda caller, worker=worker: take(worker, caller) for worker in range(CLIENTS)]
    run_with_a_kill(cluster, works, size // 2)
    taken.sort(key=lambda job: job["_key"])
    keys = [job["_key"] for job in taken]
    guarantee(keys == table.keys(range(size)), "a job was lost, or taken twice")
    body = {"columns": [STATE, {"name": "worker", "type": "int64"}], "select": ["_key", "worker"]}
    guarantee(list(query_rows(table, body)) == taken, "a job names another worker")


@sizes(10_000, 1_000_000)
def test_a_table_is_patched_in_steps_beside_a_writer(cluster: Cluster, size: int) -> None:
    table = Table(cluster).create()
    cluster.split(table.key(size // 3), "kv")
    for first in range(0, size, 5000):
        rows = ({"name": f"{number:0200}", "n": 0} for number in range(first, first + 5000))
        table.write(*(table.put(number, row) for number, row in enumerate(rows, first)))
    rename = {"op": "move", "from": "/name", "path": "/title"}
    patch = {"op": "patch", "value_json": [rename, *increment("migrations")["value_json"]]}
    counts, writes, has_ended = [], [], threading.Event()

    def migrate(caller: Caller) -> Iterator[None]:
        op = table.over(patch, where({"name": "name", "type": "text"}, "not_null"), limit=1000)
        try:
            for result in steps(caller.run, op):
                counts.append(result["count"])
                yield
        finally:
            has_ended.set()

    def write(caller: Caller) -> Iterator[None]:
        """It aims at the rows of the running step."""
        draw = random.Random(SEED)
        while not has_ended.is_set():
            key = table.key((sum(counts) + draw.randrange(-200, 1200)) % size)
            writes.append(caller.run(increment("n") | {"key": key}))
        yield

    run_with_a_kill(cluster, [migrate, write], size // 2000)
    columns = [{"name": name, "type": "int64"} for name in ("n", "migrations")]
    columns += [{"name": name, "type": "text"} for name in ("name", "title")]
    totals = [("sum", "n"), ("max", "migrations"), ("count", "name"), ("count", "title")]
    body = {"columns": columns, "aggregates": [{"op": op, "column": name} for op, name in totals]}
    (found,) = query_rows(table, body)
    expected = {"sum_n": len(writes), "max_migrations": 1, "count_name": 0, "count_title": size}
    guarantee(found == expected, f"{found} instead of {expected}")
    guarantee(sum(counts) == size, f"the steps have counted {sum(counts)} rows")
    assert len(counts) <= size // 1000 + 3
