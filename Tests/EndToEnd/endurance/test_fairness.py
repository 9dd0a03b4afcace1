"""Five limited users ask for the most that is legal, and others are still served (greed.py)."""

import contextlib
import json
import re
import select

import greed
import pytest
from admin import Admin, right
from harness import MIB, ROOT, Client, target, until
from harness.busy import require_bounded_steps
from open_txns import background, lock, ok, put
from operations import OPERATIONS

ROWS = {
    **{name: (row, must_fill, {}) for name, (row, must_fill) in greed.BOUNDS.items()},
    **{name: (greed.repeating(name), False, greed.RATES) for name in greed.OPERATIONS},
}
IN_THE_GATE = ["watches", "open_txn_bytes_per_node", "POST /v1/txn", "POST /v1/batch"]
USERS = [f"u{number}" for number in range(5)]


def rights(folder):
    own = [right(space, f"talk/{folder}/") for space in ("kv", "raw")]
    shared = [right(space, "talk/", "r") for space in ("kv", "raw")]
    return [*own, *shared, right("kv", f"zone/{folder}/")]


def fill(admin):
    admin.send("POST /v1/regions/1/split", {"space": "kv", "key": "zone/"})
    large = json.dumps({"text": "x" * MIB})
    for name in USERS:
        rows = [put(f"talk/{name}/row/{n}", f'{{"n":{n}}}') for n in range(greed.ROWS)]
        for base in ("/v1", "/v1/raw"):
            admin.send(f"POST {base}/batch", {"ops": [*rows, put(f"talk/{name}/big", large)]})


class Bystander:
    """Needs a little of every bound. Only its own rates may refuse it."""

    def __init__(self, node, name, secret):
        self.node, self.secret = node, secret
        self.own, self.far = f"talk/{name}/", f"zone/{name}/"

    def send(self, method, path, body=None):
        def attempt():
            with Client(self.node.url, self.secret) as client:
                response = client.send(method, path, body)
            return response.code != "rate_limited" and response

        return ok(until(attempt, f"the rates allow {path}", pause=0.05))

    def work(self):
        key, ranged = f"{self.own}k", {"op": "count", "prefix": self.own}
        self.send("PUT", f"/v1/kv/{key}", bytes(600_000))
        self.send("GET", f"/v1/kv/{key}")
        self.send("PUT", f"/v1/raw/kv/{key}", b"1")
        self.send("POST", "/v1/txn", {"then": [put(key, "{}"), ranged]})
        self.send("POST", "/v1/txn", {"then": [put(key, "{}"), put(f"{self.far}k")]})
        self.send("GET", "/v1/count?prefix=talk/")
        assert key in self.send("GET", f"/v1/scan?prefix={self.own}&stream=true").text
        self.send("POST", "/v1/query", greed.GROUPING | {"prefix": self.own})
        self.send("GET", f"/v1/changes?prefix={self.own}&wait_seconds=0")
        self.wait_for_own_lock(key)

    def wait_for_own_lock(self, key):
        begin = {"ttl_seconds": 600, "ops": [lock(key)], "reserve": [{"prefix": f"{self.own}r/"}]}
        txn = self.send("POST", "/v1/txns", begin).json()["txn_id"]
        self.send("PUT", target(f"/v1/kv/{key}", txn=txn), bytes(20_000))
        waiting = background(self.send, "PUT", f"/v1/kv/{key}", b"{}".ljust(20_000))

        def waits():
            holders = self.node.get("/v1/locks")["open_transactions"]
            return any(each["txn_id"] == txn and each["waiter_count"] for each in holders)

        until(lambda: waiting.done() or waits(), "the write waits")
        self.send("POST", f"/v1/txns/{txn}/commit")
        waiting.result()


def require_legal(users):
    """A row that has a mistake would test nothing."""
    waiting = {each.sock: each for user in users for each in user.unanswered if each.sock}
    poll = select.poll()
    for socket in waiting:
        poll.register(socket, select.POLLIN)
    ready = {number for number, _ in poll.poll(0)}
    for socket, connection in waiting.items():
        if socket.fileno() in ready:
            with contextlib.suppress(ConnectionError):
                response = connection.getresponse()
                assert response.status not in (400, 401, 403, 405, 415, 500), response.read()


def refusals(node):
    return (
        node.metric("martlet_errors_total", "overloaded", is_optional=True)
        + node.metric("martlet_overloaded_total", is_optional=True)
        + node.metric("martlet_http_requests_refused_total")
    )


def run(name, node, issuer):
    row, must_fill, rates = ROWS[name]
    admin = Admin(node)
    node.secret = admin.secret
    first = node.get("/v1/version")["version"]
    fill(admin)
    admin.create("users", *rights("{sub}"), jwt=issuer.rule(jwks=issuer.jwks()), **rates)
    others = [
        Bystander(node, "sixth", issuer.sign("sixth", expires_in=900)),
        Bystander(node, "service", admin.create("service", *rights("service"))),
    ]
    with contextlib.ExitStack() as closing:
        jwts = {each: issuer.sign(each, expires_in=900) for each in USERS}
        users = [greed.User(node, each, jwts[each], first, closing) for each in USERS]
        for user in users:
            # A large body needs a JWT that the node knows.
            ok(user.send("GET", "/v1/token"))
        for done in [background(row, user) for user in users]:
            done.result()
        until(lambda: not must_fill or refusals(node), "the users reach the bound")
        for other in others * 2:
            other.work()
        require_legal(users)


@pytest.mark.parametrize("name", IN_THE_GATE)
def test_others_are_served(name, start, issuer):
    run(name, start(), issuer)


@pytest.mark.long
@pytest.mark.parametrize("name", ROWS)
def test_others_are_served_and_no_loop_stalls(name, start, issuer):
    node = start()
    run(name, node, issuer)
    node.succeed("GET", "/v1/version")
    require_bounded_steps(node)


def test_each_operation_of_a_user_has_a_row():
    def is_for_users(case):
        return case.need == "token" or ":" in case.need

    expected = {name for name, cases in OPERATIONS.items() if any(map(is_for_users, cases))}
    assert set(greed.OPERATIONS) == expected


def test_each_shared_bound_has_a_row():
    limits, bounds = (
        (ROOT / "docs" / page).read_text() for page in ("reference/limits.md", "dev/bounds.md")
    )
    shared = set(re.findall(r"`(region_\w+|\w+_per_(?:core|node|region))`", limits))
    assert shared <= {*greed.BOUNDS, *greed.OTHER_BOUNDS}
    assert [name for name in greed.BOUNDS if name not in limits + bounds] == []
