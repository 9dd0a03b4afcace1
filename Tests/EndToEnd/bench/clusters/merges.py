"""The longest wait of a transfer while an operator merges 50 regions of three nodes into one.

    make bench PARTS=merges
    make bench PARTS=merges ROWS=2000    a hundredth of the data

A wait counts from the moment at which its transfer was due. No transfer is repeated: the part
fails if one is refused, or if a balance or the number of keys is wrong afterwards.
"""

import base64
import collections
import functools
import itertools
import random
import threading
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import across
import bench
import results
import splitting
import steady
from across import REGIONS
from harness import MIB, Client, patience, require, until
from peers import BATCH, KEYS, key
from results import MANY_ROWS

# A million of these values have 1 GiB.
VALUE_BYTES = 1074
ACCOUNTS = [key(number) for number in range(0, KEYS, 20)]
CLIENTS, RATE = 32, 200
LOAD_SECONDS_MAX = patience(600)
FIGURES = {
    "merging": "longest wait during the merges, ms",
    "calm": f"longest wait in {results.SECONDS} s before them, ms",
    "seconds": f"duration of all {REGIONS - 1} merges, s",
}


def connect(nodes: splitting.Nodes, number: int = 0) -> Client:
    return Client(f"http://127.0.0.1:{nodes.ports[number % len(nodes.ports) + 1]}")


def fill(nodes: splitting.Nodes) -> None:
    """Spreads random values evenly between the accounts."""
    def write(first: int) -> None:
        dice = random.Random(first)
        puts = [{"op": "put", "key": f"{key(row * KEYS // MANY_ROWS)}/{row}",
                 "value_base64": base64.b64encode(dice.randbytes(VALUE_BYTES)).decode()}
                for row in range(first, min(first + BATCH, MANY_ROWS))]
        with connect(nodes) as client:
            client.succeed("POST", "/v1/batch", {"ops": puts})

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(write, range(0, MANY_ROWS, BATCH)))


class Bank:
    """Transfers between random accounts at a fixed rate, and the balances that they must leave."""

    def __init__(self, nodes: splitting.Nodes) -> None:
        self.nodes = nodes
        self.balances: collections.Counter[str] = collections.Counter()
        self.lock = threading.Lock()

    def transfer(self, client: Client) -> None:
        deltas = dict(zip(random.sample(ACCOUNTS, 2), (-1, 1), strict=True))
        steps = [{"op": "increment", "key": name, "delta": deltas[name]} for name in deltas]
        headers = {"Idempotency-Key": str(uuid.uuid4())}
        response = client.send("POST", "/v1/txn", {"then": steps}, headers)
        require(response.status == 200 and response.json()["succeeded"], f"a transfer: {response}")
        with self.lock:
            self.balances.update(deltas)

    def longest_wait(self, work: Callable[[], None]) -> tuple[float, float]:
        """Returns the longest wait in milliseconds during the work, and its seconds."""
        start = time.monotonic()
        end = start + LOAD_SECONDS_MAX

        def serve(number: int) -> float:
            longest = 0.0
            with connect(self.nodes, number) as client:
                for due in itertools.count(start + number / RATE, CLIENTS / RATE):
                    time.sleep(max(0, due - time.monotonic()))
                    if due >= end:
                        break
                    self.transfer(client)
                    longest = max(longest, time.monotonic() - due)
            return longest

        with ThreadPoolExecutor(CLIENTS) as pool:
            waits = pool.map(serve, range(CLIENTS))
            try:
                work()
            finally:
                end = time.monotonic()
            require(end - start < LOAD_SECONDS_MAX, "the transfers have ended before the merges")
            return 1000 * max(waits), end - start

    def check(self) -> None:
        with connect(self.nodes) as client:
            for name, balance in self.balances.items():
                response = client.send("GET", f"/v1/kv/{name}")
                require(response.status == 200 and int(response.body) == balance,
                        f"{name} should have {balance}: {response}")
            count = client.succeed("GET", "/v1/count?timeout_ms=120000")["count"]
        require(count == MANY_ROWS + len(self.balances), f"there are {count} keys")


def merge_all(nodes: splitting.Nodes) -> None:
    """The first region takes in one neighbour after another."""
    def has_merged(client: Client, border: str) -> bool:
        response = client.send("POST", "/v1/regions/merge", {"space": "kv", "key": border})
        require(response.status == 200 or response.code == "outcome_unknown",
                f"the merge at {border}: {response}")
        return bool(response.status == 200)

    with connect(nodes) as client:
        for border in across.borders(REGIONS)[1:]:
            until(functools.partial(has_merged, client, border), f"the merge at {border}")


def await_regions(nodes: splitting.Nodes, count: int) -> None:
    until(lambda: len(nodes.regions()) == count, f"{count} regions")


def measure(bank: Bank) -> dict[str, float]:
    across.divide(bank.nodes, REGIONS)
    await_regions(bank.nodes, REGIONS)
    steady.settle(bank.nodes)
    calm, _ = bank.longest_wait(lambda: time.sleep(results.SECONDS))
    merging, seconds = bank.longest_wait(lambda: merge_all(bank.nodes))
    await_regions(bank.nodes, 1)
    bank.check()
    return {"merging": merging, "calm": calm, "seconds": seconds}


def start(work: str, port: int) -> splitting.Nodes:
    # A small disk would lower the size of a region.
    return splitting.Versioned(work, port, options=["--replicas", "3", "--region-size", "10GiB"])


def main() -> None:
    with bench.running(start) as nodes:
        fill(nodes)
        (rounds,) = results.alternate("wait", measure, {"merges": Bank(nodes)}).values()
    rows = [[title, results.median(rounds, name), max(results.numbers(rounds, name))]
            for name, title in FIGURES.items()]
    caption = (f"The {REGIONS} regions have {results.cell(MANY_ROWS * VALUE_BYTES / MIB)} MiB in"
               f" {MANY_ROWS:,} values, and there are {RATE} transfers per second.")
    results.save("merges", ["three nodes", "median round", "worst round"], rows, caption)


if __name__ == "__main__":
    main()
