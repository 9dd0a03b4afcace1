"""Open transactions over HTTP, with each step on a random node."""

import random
import threading
from concurrent.futures import Future

from harness import patience, require, send, target

#: No test lets these end by accident.
IDLE_SECONDS = 600
LOCK_WAIT_SECONDS = min(patience(60), 300)
#: The keys a, k and z are in three regions.
BORDERS = ("h", "p")


def put(key, value="1"):
    return {"op": "put", "key": key, "value": str(value)}


def lock(key, mode=True):
    return {"op": "get", "key": key, "lock": mode}


def ok(response):
    require(response.status < 300, response)
    return response


def problem(response, status, code):
    assert (response.status, response.code) == (status, code), response
    return response.json()


def background(function, *arguments, **options):
    future = Future()

    def work():
        try:
            future.set_result(function(*arguments, **options))
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=work, daemon=True).start()
    return future


def stored(cluster):
    return {each["key"]: each["value"] for each in cluster.succeed("GET", "/v1/scan")["entries"]}


def store(cluster, **values):
    return cluster.succeed("POST", "/v1/txn", {"then": [put(*pair) for pair in values.items()]})


def holders(cluster):
    listed = cluster.succeed("GET", "/v1/locks")["open_transactions"]
    return {each["txn_id"]: each for each in listed}


def change_leader(cluster, key):
    region = cluster.region_of(key, "kv")
    others = [node.id for node in cluster.serving() if node.id != region.get("leader_store_id")]
    cluster.transfer_leader(region["region_id"], random.choice(others))


class Txn:
    """Begins on `node`. Methods return the response, unless they say otherwise."""

    def __init__(self, cluster, *ops, node=None, secret=None, **options):
        self.cluster, self.secret = cluster, secret or cluster.secret
        self.node = node or random.choice(cluster.serving())
        body = {"ttl_seconds": IDLE_SECONDS, "ops": ops, **options}
        self.begun = ok(send(self.node.url, "POST", "/v1/txns", body, secret=self.secret)).json()
        self.id = self.begun["txn_id"]

    def send(self, method, path, body=None, headers=None):
        node = random.choice(self.cluster.serving())
        return send(node.url, method, path, body, headers, self.secret)

    def step(self, method, path, body=None, headers=None, **query):
        return self.send(method, target(path, txn=self.id, **query), body, headers)

    def get(self, key):
        return self.step("GET", f"/v1/kv/{key}")

    def lock(self, key, wait=LOCK_WAIT_SECONDS):
        return self.step("GET", f"/v1/kv/{key}", lock="true", wait_seconds=wait)

    def put(self, key, value="1", wait=LOCK_WAIT_SECONDS):
        return self.step("PUT", f"/v1/kv/{key}", str(value), wait_seconds=wait)

    def delete(self, key):
        return self.step("DELETE", f"/v1/kv/{key}")

    def batch(self, *ops, wait=LOCK_WAIT_SECONDS):
        return self.step("POST", "/v1/batch", {"ops": ops}, wait_seconds=wait)

    def scan(self, **query):
        """Returns the values by their keys."""
        entries = ok(self.step("GET", "/v1/scan", **query)).json()["entries"]
        return {each["key"]: each["value"] for each in entries}

    def commit(self, body=None, **query):
        return self.send("POST", target(f"/v1/txns/{self.id}/commit", **query), body)

    def rollback(self):
        return self.send("POST", f"/v1/txns/{self.id}/rollback")

    def keepalive(self):
        return self.send("POST", f"/v1/txns/{self.id}/keepalive")

    @property
    def state(self):
        return ok(self.send("GET", f"/v1/txns/{self.id}")).json()["state"]

    @property
    def listed(self):
        return holders(self.cluster).get(self.id, {})

    def await_listed(self, **members):
        def holds():
            return members.items() <= self.listed.items()

        self.cluster.until(holds, f"a transaction with {members}", pause=0.01)

    def blocks(self, function, *arguments, **options):
        """Returns the future of a request once it waits for a key of this transaction."""
        before = self.listed.get("waiter_count", 0)
        future = background(function, *arguments, **options)

        def waits():
            assert not future.done(), f"It has not waited: {future.result()}"
            return self.listed.get("waiter_count", 0) > before

        self.cluster.until(waits, "a further waiter", pause=0.01)
        return future


def largest(cluster, letter="x", **options):
    """Returns a transaction with 100,000 rows under big/, of exactly 64 MiB with their keys."""
    txn = Txn(cluster, key="big/000000", **options)
    size, longer = divmod(64 << 20, 100_000)
    padding = size - len('big/000000{"x":""}')
    for first in range(0, 100_000, 5_000):
        texts = {n: letter * (padding + (n < longer)) for n in range(first, first + 5_000)}
        ok(txn.batch(*(put(f"big/{n:06}", f'{{"x":"{text}"}}') for n, text in texts.items())))
    return txn
