"""Clients that write until the power fails, and the check that every acknowledged write is kept."""

import contextlib
import http.client
import itertools
import random
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import SEED, guarantee, target

KINDS = ("raw", "versioned", "transaction", "deletion")
# A transaction writes one key on each side of this border between regions.
BORDER = "load/m"
# From a small part of a disk block to several blocks.
VALUE_BYTES = (10, 100, 1000, 6000, 40_000)
# A test lets each kind of client make so many writes.
WRITES = 100
# A refused client waits this long, so that it leaves the CPU to the nodes.
RETRY_SECONDS = 0.1


def value_of(name):
    draw = random.Random(f"{SEED} {name}")
    return draw.randbytes(draw.choice(VALUE_BYTES) // 2).hex()


def keys_of(kind, name):
    """Each key is a pair of its space and its text, and ends with the name of its write."""
    if kind == "transaction":
        return [("kv", f"load/a/{name}"), ("kv", f"load/z/{name}")]
    return [("raw" if kind == "raw" else "kv", f"load/k/{name}")]


def requests_of(kind, name):
    keys, value = keys_of(kind, name), value_of(name)
    if kind == "transaction":
        puts = [{"op": "put", "key": key, "value": value} for _, key in keys]
        return [("POST", "/v1/txn", {"then": puts})]
    ((space, key),) = keys
    path = f"/v1/raw/kv/{key}" if space == "raw" else f"/v1/kv/{key}"
    return [("PUT", path, value)] + ([("DELETE", path)] if kind == "deletion" else [])


def scan(node, prefix):
    """The values of both spaces, by their space and key."""
    values = {}
    for space, route in (("kv", "/v1/scan"), ("raw", "/v1/raw/scan")):
        pages = [node.get(target(route, prefix=prefix))]
        while cursor := pages[-1].get("next_cursor"):
            pages.append(node.get(target(route, prefix=prefix, cursor=cursor)))
        values |= {(space, row["key"]): row["value"] for page in pages for row in page["entries"]}
    return values


class Load:
    """Remembers the acknowledged writes of all its runs."""

    def __init__(self):
        self.acknowledged = {kind: [] for kind in KINDS}
        self.numbers = itertools.count()
        # Refusals and lost responses, for the message of a load that makes no progress.
        self.last_failure = None

    def __repr__(self):
        counts = {kind: len(names) for kind, names in self.acknowledged.items()}
        return f"acknowledged {counts}, last failure {self.last_failure!r}"

    @contextlib.contextmanager
    def running(self, nodes):
        """One client of each kind writes through each node."""
        stop = threading.Event()
        pairs = list(itertools.product(nodes, KINDS))
        with ThreadPoolExecutor(len(pairs)) as pool:
            clients = [pool.submit(self.write, node, kind, stop) for node, kind in pairs]
            try:
                yield
            finally:
                stop.set()
            for client in clients:
                client.result()

    def write(self, node, kind, stop):
        with node.connect() as client:
            while not stop.is_set():
                name = str(next(self.numbers))
                if all(self.succeeds(client, request) for request in requests_of(kind, name)):
                    self.acknowledged[kind].append(name)
                else:
                    stop.wait(RETRY_SECONDS)

    def succeeds(self, client, request):
        try:
            response = client.send(*request)
        except (OSError, http.client.HTTPException) as error:
            self.last_failure = error
            return False
        if response.status >= 300:
            self.last_failure = response
        return response.status < 300

    def has_advanced(self, count):
        """A condition that holds when each kind has `count` more acknowledged writes than now."""
        goals = {kind: len(names) + count for kind, names in self.acknowledged.items()}
        return lambda: all(len(self.acknowledged[kind]) >= goal for kind, goal in goals.items())

    def write_on_host(self, cluster):
        with self.running(cluster.nodes):
            cluster.until(self.has_advanced(WRITES), self)

    def check(self, node):
        """A write without an acknowledgement may be missing, but only as a whole."""
        values = scan(node, "load/")
        for kind, names in self.acknowledged.items():
            is_wanted = kind != "deletion"
            lost = [
                name
                for name in names
                if any((key in values) != is_wanted for key in keys_of(kind, name))
            ]
            guarantee(not lost, f"{node} has lost {len(lost)} of {len(names)} × {kind}: {lost[:9]}")
        for (_, key), value in values.items():
            _, group, name = key.split("/")
            guarantee(value == value_of(name), f"{node} has a wrong value of {key}")
            is_whole = group == "k" or all(each in values for each in keys_of("transaction", name))
            guarantee(is_whole, f"{node} has only {key} of its transaction")
