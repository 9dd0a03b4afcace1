# Requests for versioned keys, and the same transactions for etcd's JSON gateway.
import json

from peers import JSON, KEYS, VALUE, Request, b64, key


def neighbours(index):
    return [key(index), key(index ^ 1)]


def far_apart(index):
    return [key(index), key((index + KEYS // 2) % KEYS)]


def puts(keys):
    return [{"op": "put", "key": name, "value": VALUE.decode()} for name in keys]


def transaction(keys_of):
    """Checks that the keys exist, and writes them."""
    def body(index):
        keys = keys_of(index)
        comparisons = [{"key": name, "exists": True} for name in keys]
        return json.dumps({"compare": comparisons, "then": puts(keys)}).encode()

    return Request("POST", lambda index: "/v1/txn", body, JSON)


def etcd_put(name):
    return {"key": b64(name), "value": b64(VALUE)}


def etcd_transaction(keys_of):
    def body(index):
        keys = keys_of(index)
        exists = {"target": "CREATE", "result": "GREATER", "createRevision": "0"}
        return json.dumps({
            "compare": [{"key": b64(name), **exists} for name in keys],
            "success": [{"requestPut": etcd_put(name)} for name in keys]}).encode()

    return Request("POST", lambda index: "/v3/kv/txn", body, JSON)


GET = Request("GET", lambda index: f"/v1/kv/{key(index)}")
PUT = Request("PUT", GET.target, lambda index: VALUE)


def fill(server):
    for start in range(0, KEYS, 1000):
        body = {"ops": puts(map(key, range(start, start + 1000)))}
        server.call("POST", "/v1/batch", json.dumps(body).encode(), JSON)


class Versioned:
    """The versioned keys of a running node or cluster, as a target of load."""

    requests = h2 = {"get": GET, "put": PUT}

    def __init__(self, server):
        fill(server)
        self.name, self.port = server.name, server.port
