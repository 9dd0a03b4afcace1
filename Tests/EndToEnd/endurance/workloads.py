"""The clients of the endurance test. Each keeps a constant amount of live data, and checks results.

A workload is a generator: it yields a request, and receives the response. `endurance.py` sets the
pace, and repeats a request that was not carried out or that is safe to repeat.
"""

import itertools
import uuid
from typing import NamedTuple

from harness import guarantee, target

ACCOUNTS = [f"account/{number:03}" for number in range(100)]
BALANCE = 1000
QUEUE_LENGTH = 50
TTL_SECONDS = 5
RAW_SPLITS = ["session/1"]
KV_SPLITS = ["account/", ACCOUNTS[50], "queue/"]


class Request(NamedTuple):
    method: str
    path: str
    body: object = None
    idempotency_key: str | None = None
    # The problem codes that the workload expects besides a success.
    refusals: tuple = ()


def new_key():
    return str(uuid.uuid4())


def put(key, value):
    return {"op": "put", "key": key, "value": str(value)}


def prepare(node):
    # The shortest history, so that the cleanup of versions is steady after a few minutes.
    node.succeed("PATCH", "/v1/settings", {"history_seconds": 60})
    node.succeed("POST", "/v1/txn", {"then": [put(key, BALANCE) for key in ACCOUNTS]})


def teller(_, random):
    """Optimistic transfers, half of them across regions, and audits of one snapshot."""
    for number in itertools.count():
        if number % 20 == 0:
            page = (yield Request("GET", "/v1/scan?prefix=account/")).json()
            balances = [int(entry["value"]) for entry in page["entries"]]
            guarantee(
                sum(balances) == BALANCE * len(ACCOUNTS) and min(balances) >= 0,
                f"the accounts have {balances} at version {page['version']}",
            )
        version = (yield Request("GET", "/v1/version")).json()["version"]
        payer, payee = random.sample(ACCOUNTS, 2)
        debit = int((yield Request("GET", f"/v1/kv/{payer}?at={version}")).body)
        credit = int((yield Request("GET", f"/v1/kv/{payee}?at={version}")).body)
        amount = random.randint(0, min(debit, 100))
        ops = [put(payer, debit - amount), put(payee, credit + amount)]
        # Without a key, small transactions use async commit. A repetition conflicts with itself.
        key = new_key() if number % 4 == 0 else None
        body = {"read_version": version, "ops": ops}
        yield Request("POST", "/v1/commit", body, key, ("txn_conflict", "txn_aborted"))


def queue(index, _):
    """Appends at the end and takes from the front, where deleted keys collect."""
    prefix = f"queue/{index}/"
    for number in itertools.count():
        yield Request("PUT", f"/v1/kv/{prefix}{number:012}", str(number).encode())
        if number < QUEUE_LENGTH:
            continue
        page = (yield Request("GET", target("/v1/scan", prefix=prefix, limit=1))).json()
        front = page["entries"][0]
        guarantee(int(front["value"]) == number - QUEUE_LENGTH, f"job {number} finds {front}")
        body = {
            "compare": [{"key": front["key"], "version": front["version"]}],
            "then": [{"op": "delete", "key": front["key"]}],
        }
        taken = yield Request("POST", "/v1/txn", body, new_key())
        guarantee(taken.json()["succeeded"], f"{front} was taken twice: {taken}")


def expiring(route):
    """Values in ascending order of their keys, which no later write replaces."""

    def workload(index, random):
        for number in itertools.count():
            path = f"{route}/session/{index}/{number:012}"
            # Random bytes, so that compression does not hide them.
            value = random.randbytes(4096)
            yield Request("PUT", f"{path}?ttl_seconds={TTL_SECONDS}", value)
            if number % 4 == 0:
                # After a long pause of the machine the value may have expired.
                found = yield Request("GET", path, refusals=("key_not_found",))
                guarantee(found.code or found.body == value, f"{path} has another value")

    return workload


class HotKey:
    """A counter that all its clients increment. Every tenth request is sent twice."""

    def __init__(self):
        self.counts = {}

    def __call__(self, index, _):
        for number in itertools.count():
            request = Request("POST", "/v1/increment", {"key": "hot", "delta": 1}, new_key())
            first = yield request
            self.counts[index] = number + 1
            if number % 10 == 0:
                second = yield request
                guarantee(second.body == first.body, f"{first} was replayed as {second}")

    def check(self, node):
        """Call it when no request is in progress."""
        value = int(node.get("/v1/entry?key=hot")["value"])
        count = sum(self.counts.values())
        guarantee(value == count, f"the hot key is {value} after {count} increments")
