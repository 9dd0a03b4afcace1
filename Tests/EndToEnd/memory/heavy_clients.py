"""Clients that ask for much memory. Each is a function that makes one attempt."""

import collections
import contextlib
import http.client
import itertools
import random
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import MIB, encode, guarantee, require, until

# It does not compress, so it takes its whole size in every cache and table.
NOISE = random.Random(1).randbytes(8 * MIB)
TEXT = NOISE.hex()
JSON = {"Content-Type": "application/json"}
DROPPED = (http.client.IncompleteRead, ConnectionResetError)


def value(key, size=MIB):
    start = random.Random(key).randrange(len(NOISE) - size)
    return NOISE[start : start + size]


class Crowd:
    """Writers that write a fixed amount, and further clients that go on until they are done."""

    def __init__(self, *nodes):
        self.nodes = nodes
        # A lack of memory may only cause 429. Several nodes on few cores may also hold elections.
        self.excuses = (429,) if len(nodes) == 1 else (429, 503, 504)
        self.turns = itertools.cycle(nodes)
        self.acknowledged = {}
        self.counts = {}
        self.served = collections.Counter()
        self.refusals = 0
        self.is_done = threading.Event()

    def run(self, writers, others=()):
        """A writer is a list of attempts, each of which it repeats until it succeeds."""

        def write(node, attempts):
            with node.connect() as client:
                for attempt in attempts:
                    until(lambda attempt=attempt: attempt(client), "room for a write", pause=0.1)

        def repeat(node, attempt):
            with node.connect() as client:
                while not self.is_done.wait(0 if attempt(client) else 0.1):
                    pass

        with ThreadPoolExecutor(len(writers) + len(others)) as pool:
            beside = [pool.submit(repeat, next(self.turns), attempt) for attempt in others]
            writing = [pool.submit(write, next(self.turns), attempts) for attempts in writers]
            try:
                for future in writing:
                    future.result()
            finally:
                self.is_done.set()
                for node in self.nodes:
                    node.require_running()
            for future in beside:
                future.result()

    def is_served(self, kind, response):
        if response.status < 300:
            self.served[kind] += 1
            return True
        require(response.status in self.excuses, f"{kind}: {response}")
        self.refusals += 1
        return False

    def check(self):
        with self.nodes[0].connect() as client:
            for path, expected in self.acknowledged.items():
                found = client.send("GET", path)
                guarantee(found.body == expected(), f"{path} has {found}")
            for path, expected in self.counts.items():
                found = client.succeed("GET", path)["count"]
                guarantee(found == expected, f"{path} has {found} keys instead of {expected}")

    # Writers

    def put(self, path, size=MIB):
        def attempt(client):
            if not self.is_served("put", client.send("PUT", path, value(path, size))):
                return False
            self.acknowledged[path] = lambda: value(path, size)
            return True

        return attempt

    def transaction(self, prefix, count, size):
        """One request with so many values."""

        def attempt(client):
            keys = (f"{prefix}{n}" for n in range(count))
            puts = [{"op": "put", "key": key, "value": TEXT[:size]} for key in keys]
            if not self.is_served("transaction", client.send("POST", "/v1/txn", {"then": puts})):
                return False
            self.acknowledged[f"/v1/kv/{prefix}{count - 1}"] = lambda: TEXT[:size].encode()
            return True

        return attempt

    def small_puts(self, path, prefix, count):
        """A batch or a transaction with so many puts of the least size."""
        keys = [f"{prefix}{n:x}" for n in range(count)]
        puts = [{"op": "put", "key": key, "value": ""} for key in keys]
        body = encode({"then" if path == "/v1/txn" else "ops": puts})
        space = "/v1/raw" if "raw" in path else "/v1"

        def attempt(client):
            response = client.send("POST", f"{path}?timeout_ms=300000", body, JSON)
            if not self.is_served(path, response):
                return False
            if response.json().get("failed"):
                errors = [each["error"] for each in response.json()["results"] if not each["ok"]]
                require({each["status"] for each in errors} <= {*self.excuses}, f"{errors[0]}")
                self.refusals += 1
                return False
            self.counts[f"{space}/count?prefix={prefix}"] = count
            return True

        return attempt

    def open_transaction(self, prefix, count, size=MIB):
        def attempt(client):
            begun = client.send("POST", "/v1/txns", {"ttl_seconds": 60})
            if not self.is_served("step", begun):
                return False
            txn = begun.json()["txn_id"]
            paths = [f"/v1/kv/{prefix}{n}" for n in range(count)]
            steps = (client.send("PUT", f"{path}?txn={txn}", value(path, size)) for path in paths)
            if not all(self.is_served("step", step) for step in steps):
                client.succeed("POST", f"/v1/txns/{txn}/rollback")
                return False
            client.succeed("POST", f"/v1/txns/{txn}/commit")
            self.acknowledged[paths[-1]] = lambda: value(paths[-1], size)
            return True

        return attempt

    # Others

    def read(self, path, body=None, headers=None):
        method = "POST" if body else "GET"
        return lambda client: self.is_served(path, client.send(method, path, body, headers))

    def stream(self, path, is_reading=True):
        """Reads a response that may never end. The node may drop a client that does not read."""

        def attempt(client):
            with contextlib.closing(client), contextlib.suppress(*DROPPED):
                response = client.open("GET", path)
                require(response.status in (200, *self.excuses), f"{path}: {response.status}")
                if not is_reading:
                    self.is_done.wait()
                while not self.is_done.is_set() and (piece := response.read1(MIB)):
                    self.served[path] += len(piece) * (response.status == 200)
            return False

        return attempt
