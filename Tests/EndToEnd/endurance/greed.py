"""The most that a limited user may ask for: of each shared bound, and by each operation.

A row is a function of one `User`. It returns once its requests are sent, and they stay in progress.
A user may read `talk/`, and write its own folders below `talk/` and `zone/`, in another region.
"""

import contextlib
import json

from harness import LOOPS, MIB, Client, encode, require, target
from open_txns import lock, put

#: The limits of the manual's web application.
RATES = {"requests_per_second": 20, "bytes_per_second": 1_000_000, "work_per_second": 25_000}
#: The rows in each user's folder, beside one large document.
ROWS = 4_000
OPERATIONS_MAX = 10_000
LONGEST = {"Request-Timeout": "600"}


class User:
    def __init__(self, node, name, secret, first_version, closing):
        self.node, self.secret, self.closing = node, secret, closing
        #: A version at which the folders were empty.
        self.first_version = first_version
        self.own, self.far = f"talk/{name}/", f"zone/{name}/"
        self.unanswered = []

    def connect(self):
        return self.closing.enter_context(Client(self.node.url, self.secret))

    def send(self, method, path, body=None):
        with Client(self.node.url, self.secret) as client:
            return client.send(method, path, body)

    def leave(self, method, path, body=None, times=1, headers=None):
        """Sends a request on each of some connections, and returns them without a response."""
        fields = {"Authorization": f"Bearer {self.secret}", **LONGEST, **(headers or {})}
        if isinstance(body, dict):
            body, fields["Content-Type"] = encode(body), "application/json"
        connections = [self.connect().connection for _ in range(times)]
        for connection in connections:
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                connection.request(method, path, body, fields)
        self.unanswered += connections
        return connections

    def begin(self, *ops):
        """Returns the id of an open transaction, or None."""
        body = {"ttl_seconds": 600, "ops": ops}
        return self.send("POST", "/v1/txns", body).json().get("txn_id")


# The bounds that a user can keep. Rates would only delay it, so these rows have none.


def watches(user):
    path = "/v1/watch?" + "&".join(f"or_key=talk/{number}" for number in range(64))
    for _ in range(64):
        response = user.connect().open("GET", path)
        # The connection lives as long as its response.
        user.closing.callback(response.close)


def streams(user):
    user.leave("GET", "/v1/scan?prefix=talk/&stream=true", times=8 * LOOPS)


def open_bytes(user):
    txn, size = user.begin(), 2 * MIB
    for number in range(40):
        path = target(f"/v1/kv/{user.own}open/{number}", txn=txn)
        if txn and size and user.send("PUT", path, bytes(size)).status != 202:
            size //= 2


def long_locks(user):
    txn = user.begin()
    for part in range(7):
        keys = (f"{user.own}{part}/{number}/".ljust(4096, "k") for number in range(1000))
        user.send("POST", target("/v1/batch", txn=txn), {"ops": [lock(key) for key in keys]})


def reserved_ranges(user):
    for txn in range(16):
        ranges = [{"prefix": f"{user.own}{txn}/{number}/"} for number in range(16)]
        body = {"ttl_seconds": 600, "reserve": ranges}
        if user.send("POST", "/v1/txns?wait_seconds=1", body).status != 201:
            return


def waiting_bodies(user):
    require(user.begin(lock(f"{user.own}held")), "the lock is free")
    user.leave("PUT", f"/v1/kv/{user.own}held", bytes(MIB // 2), times=40)


def waiting_writes(user):
    require(user.begin(lock(f"{user.own}held")), "the lock is free")
    user.leave("POST", "/v1/batch", {"ops": [put(f"{user.own}held")] * 2048}, times=3)


def slow_uploads(user):
    length = {"Content-Length": str(4 * MIB)}
    for connection in user.leave("PUT", f"/v1/kv/{user.own}slow", times=20, headers=length):
        # The node may have stopped reading.
        connection.sock.settimeout(0.2)
        with contextlib.suppress(OSError):
            connection.sock.sendall(bytes(3 * MIB))


def unread_responses(user):
    user.leave("POST", "/v1/batch", {"ops": [{"op": "get", "key": f"{user.own}big"}] * 15}, times=5)


def groups(user):
    user.leave("POST", "/v1/query", GROUPING, times=40)


def wide_transactions(user):
    ops = [put(f"{user.own}wide"), {"op": "count", "prefix": f"{user.own}wide"}]
    user.leave("POST", "/v1/txn", {"then": ops}, times=300)


def commits(user):
    ops = [put(f"{user.own}commit"), put(f"{user.far}commit")]
    user.leave("POST", "/v1/txn", {"then": ops}, times=300)


def locked_keys(user):
    for first in range(0, 6 * OPERATIONS_MAX, OPERATIONS_MAX):
        ops = [put(f"{user.own}c/{first + number}") for number in range(1, OPERATIONS_MAX)]
        user.leave("POST", "/v1/txn", {"then": [*ops, put(f"{user.far}{first}")]})


def counts(user):
    user.leave("GET", "/v1/count?prefix=talk/", times=300)


def large_writes(user):
    for number in range(20):
        user.leave("PUT", f"/v1/kv/{user.own}{number}", bytes(4 * MIB))


GROUPING = {
    "prefix": "talk/",
    "columns": [{"name": "n", "type": "int64"}],
    "group_by": ["n"],
    "aggregates": [{"op": "count"}],
}

#: By their names in limits.md and bounds.md. A row with True has to meet a refusal. The others
#: wait, or reach their bound only if the node is slower than their requests.
BOUNDS = {
    "watches": (watches, True),
    "streams_per_core": (streams, True),
    "open_txn_bytes_per_node": (open_bytes, True),
    "64 MiB of locks": (long_locks, True),
    "region_reserved_ranges": (reserved_ranges, True),
    "lock waits": (waiting_bodies, True),
    "16,384 waiters": (waiting_writes, True),
    "request bodies": (slow_uploads, True),
    "unsent_response_bytes": (unread_responses, True),
    "grouping_queries_per_core": (groups, False),
    "wide_txns_per_region": (wide_transactions, False),
    "two-phase commits": (commits, False),
    "locked keys": (locked_keys, False),
    "waiting reads": (counts, False),
    "decided writes that are not applied": (large_writes, False),
}

#: The limits of a core, a node or a region that have no row of their own.
OTHER_BOUNDS = {
    "waiting_query_bytes_per_core": "A caller without a running query passes this queue.",
    "subjects_per_core": "Each user takes one place.",
    "waiting_jwts_per_core": "A user needs one verification; see signin/test_memory.py.",
}

# The largest request of each operation, as the target and the body. These rows have `RATES`.


def many(operation):
    return [operation(number) for number in range(OPERATIONS_MAX)]


def recounts(user):
    ranges = many(lambda number: {"op": "count", "start": f"talk/{number}", "end": "talk0"})
    return [put(f"{user.own}x"), *ranges[1:]]


def patches(user):
    return many(
        lambda number: {"op": "merge", "key": f"{user.own}big", "value_json": {"n": number}}
    )


def touches(user):
    return many(lambda _: {"op": "touch", "key": f"{user.own}big", "ttl_seconds": 600})


def on_keys(base, batch):
    """The operations that both key spaces have."""
    value = f"{base}/kv/{{own}}big"
    return {
        f"GET {base}/kv/{{key}}": lambda user: (value, None),
        f"HEAD {base}/kv/{{key}}": lambda user: (value, None),
        f"PUT {base}/kv/{{key}}": lambda user: (value, bytes(4 * MIB)),
        f"DELETE {base}/kv/{{key}}": lambda user: (f"{value}?return_previous=true", None),
        f"GET {base}/entry": lambda user: (f"{base}/entry?key={{own}}big", None),
        f"PUT {base}/entry": lambda user: (
            f"{base}/entry",
            {"key": f"{user.own}big", "value": "\0" * 2 * MIB, "return_previous": True},
        ),
        f"DELETE {base}/entry": lambda user: (f"{base}/entry?key={{own}}big", None),
        f"GET {base}/scan": lambda user: (f"{base}/scan?prefix=talk/&limit=10000", None),
        f"GET {base}/count": lambda user: (f"{base}/count?prefix=talk/", None),
        f"POST {base}/batch": lambda user: (f"{base}/batch", {"ops": batch(user)}),
        f"POST {base}/delete-range": lambda user: (f"{base}/delete-range", {"prefix": user.own}),
        f"POST {base}/touch": lambda user: (
            f"{base}/touch",
            {"key": f"{user.own}big", "ttl_seconds": 600},
        ),
        f"POST {base}/increment": lambda user: (f"{base}/increment", {"key": f"{user.own}big"}),
    }


def step(action, body=None):
    def request(user):
        return f"/v1/txns/{user.begin()}{action}", body and body(user)

    return request


def version(user):
    return user.send("GET", "/v1/version").json()["version"]


def plain(path, body=None):
    return lambda user: (path, body)


OPERATIONS = {
    **on_keys("/v1/raw", touches),
    **on_keys("/v1", patches),
    "POST /v1/raw/cas": lambda user: (
        "/v1/raw/cas",
        {"key": f"{user.own}big", "previous_value": "x" * 4 * MIB, "value": "y" * 4 * MIB},
    ),
    "PATCH /v1/kv/{key}": plain(
        "/v1/kv/{own}big", json.dumps([{"op": "add", "path": "/n", "value": 1}] * 1000).encode()
    ),
    "POST /v1/kv/{key}": plain("/v1/kv/{own}", bytes(4 * MIB)),
    "POST /v1/txn": lambda user: ("/v1/txn", {"then": recounts(user)}),
    "POST /v1/commit": lambda user: (
        "/v1/commit",
        {
            "read_version": version(user),
            "read_ranges": many(lambda number: {"start": f"talk/{number}", "end": "talk0"}),
            "ops": [put(f"{user.own}x")],
        },
    ),
    "POST /v1/txns": lambda user: ("/v1/txns", {"ops": recounts(user)}),
    "POST /v1/txns/{txn_id}": step("", lambda user: {"ops": recounts(user)}),
    "POST /v1/txns/{txn_id}/commit": step(
        "/commit", lambda user: {"ops": many(lambda number: put(f"{user.own}{number}", "v" * 1500))}
    ),
    "POST /v1/txns/{txn_id}/rollback": step("/rollback"),
    "POST /v1/txns/{txn_id}/keepalive": step("/keepalive"),
    "GET /v1/txns/{txn_id}": step(""),
    "POST /v1/undo": lambda user: ("/v1/undo", {"prefix": user.own, "version": user.first_version}),
    "GET /v1/debug/versions": plain("/v1/debug/versions?key={own}big&limit=500"),
    "GET /v1/watch": plain("/v1/watch?prefix=talk/&initial=true&previous=true"),
    "GET /v1/changes": lambda user: (f"/v1/changes?prefix=talk/&since={user.first_version}", None),
    "GET /v1/query": plain("/v1/query?prefix=talk/&columns=n:int64&order_by=n&limit=10000"),
    "POST /v1/query": plain("/v1/query", GROUPING),
    "GET /v1/columns": plain("/v1/columns?prefix=talk/"),
    "GET /v1/ranges": plain("/v1/ranges?prefix=talk/"),
    "POST /v1/sizes": plain("/v1/sizes", {"space": "kv", "ranges": [{"prefix": "talk/"}] * 200}),
    "GET /v1/version": plain("/v1/version"),
    "GET /v1/token": plain("/v1/token"),
}


def repeating(name):
    """The row that sends the request of an operation as often as a second's rate allows."""

    def row(user):
        path, body = OPERATIONS[name](user)
        is_large = body is not None and len(body if isinstance(body, bytes) else encode(body)) > MIB
        kind = {"Content-Type": "application/json-patch+json"} if name.startswith("PATCH") else {}
        times = 2 if is_large else RATES["requests_per_second"]
        user.leave(name.split()[0], path.replace("{own}", user.own), body, times, kind)

    return row
