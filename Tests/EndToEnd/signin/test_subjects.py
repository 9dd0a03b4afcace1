"""What belongs to one subject, what survives the renewal of its JWT, and its limits."""

import contextlib

import pytest
from admin import Admin, await_status, right, send
from harness import SMALL, Client, Cluster, until
from open_txns import IDLE_SECONDS, background, ok, problem, put

RIGHTS = (right("kv", "users/{sub}/"), right("kv", "teams/{groups}/"), right("kv", "common/"))
INCREMENT = {"then": [{"op": "increment", "key": "common/n"}]}
WATCH = "/v1/watch?prefix=common/"
OPEN_MAX, STREAMS_MAX = 16, 64


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with Cluster(2, options=SMALL, folder=tmp_path_factory.mktemp("subjects")) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def admin(nodes):
    return Admin(nodes[0])


@pytest.fixture
def node(nodes):
    return nodes[0]


@pytest.fixture
def users(admin, issuer, request):
    """A function that puts the token of this test, whose subjects no other test has."""
    issuer_name = f"{issuer.url}/{request.node.name}"

    def create(name="users", claims=None, **terms):
        members = {"claims": claims} if claims else {}
        rule = issuer.rule(issuer=issuer_name, jwks=issuer.jwks(), **members)
        admin.create(name, *RIGHTS, jwt=rule, **terms)
        return lambda subject, **more: issuer.sign(subject, iss=issuer_name, **more)

    return create


def try_begin(node, jwt, *ops):
    return send(node, jwt, "POST /v1/txns", {"ttl_seconds": IDLE_SECONDS, "ops": ops})


def begin(node, jwt, *ops):
    return ok(try_begin(node, jwt, *ops)).json()["txn_id"]


def test_an_idempotency_key_belongs_to_the_issuer_and_the_subject(nodes, admin, issuer, users):
    sign = users()
    users("staff", claims={"groups": "staff"})
    admin.create("guests", *RIGHTS, jwt=issuer.rule())

    def count_after(node, jwt):
        ok(send(node, jwt, "POST /v1/txn", INCREMENT, {"Idempotency-Key": "once"}))
        return int(admin.send("GET /v1/kv/common/n").text)

    renewed = sign("ann", groups=["staff"], expires_in=900)
    assert send(nodes[1], renewed, "GET /v1/token").json()["name"] == "staff"
    assert [count_after(nodes[0], sign("ann")), count_after(nodes[1], renewed)] == [1, 1]
    assert [count_after(nodes[0], jwt) for jwt in (sign("bob"), issuer.sign("ann"))] == [2, 3]


def test_only_its_subject_uses_a_transaction_or_its_cursor(nodes, users):
    sign = users()
    ann, bob = sign("ann"), sign("bob")
    txn = begin(nodes[0], ann, put("common/draft/1"), put("common/draft/2"))
    page = ok(send(nodes[0], ann, f"GET /v1/scan?prefix=common/draft/&limit=1&txn={txn}")).json()
    requests = [
        f"GET /v1/scan?cursor={page['next_cursor']}",
        f"GET /v1/kv/common/draft/1?txn={txn}",
        f"GET /v1/txns/{txn}",
        f"POST /v1/txns/{txn}/keepalive",
        f"POST /v1/txns/{txn}/commit",
    ]
    for request in [*requests, f"POST /v1/txns/{txn}/rollback"]:
        for node in nodes:
            problem(send(node, bob, request), 403, "permission_denied")
    for request in requests:
        ok(send(nodes[1], ann, request))


def test_a_cursor_gives_no_right(node, users):
    sign = users()
    ok(send(node, sign("ann"), "POST /v1/txn", {"then": [put("users/ann/1"), put("users/ann/2")]}))
    page = send(node, sign("ann"), "GET /v1/scan?prefix=users/ann/&limit=1").json()
    rest = f"GET /v1/scan?cursor={page['next_cursor']}"
    assert [send(node, sign(name), rest).status for name in ("bob", "ann")] == [403, 200]


@pytest.mark.parametrize("through", [0, 1])
def test_a_commit_needs_the_rights_of_the_current_jwt(nodes, admin, users, through):
    sign, key = users(), f"teams/red/{through}"
    txn = begin(nodes[0], sign("ann", groups=["red"]), put("common/a"), put(key))
    commit = f"POST /v1/txns/{txn}/commit"
    moved, back = sign("ann", groups=["blue"]), sign("ann", groups=["blue", "red"])
    problem(send(nodes[through], moved, commit), 403, "permission_denied")
    assert send(nodes[0], admin.secret, f"GET /v1/kv/{key}").status == 404
    committed = ok(send(nodes[through], back, commit)).json()
    assert admin.send(f"GET /v1/kv/{key}").text == "1"
    assert ok(send(nodes[through], moved, commit)).json() == committed


def test_only_a_change_of_its_own_token_ends_a_transaction(node, admin, users):
    ann = users()("ann", plan="paid")
    txn = begin(node, ann, put("users/ann/k"))
    admin.create("unrelated", right("kv", "x/"))
    users(streams=5)
    ok(send(node, ann, f"POST /v1/txns/{txn}/keepalive"))
    users(claims={"plan": "paid"})
    assert send(node, ann, f"POST /v1/txns/{txn}/commit").code == "txn_expired"


def test_a_subject_has_a_limit_of_open_transactions(node, admin, users):
    sign = users()
    ann = sign("ann")
    holder = begin(node, ann, put("users/ann/held"))
    for _ in range(OPEN_MAX - 1):
        begin(node, ann)
    for jwt in (ann, sign("ann", expires_in=900)):
        assert problem(try_begin(node, jwt), 429, "rate_limited")["limit"] == OPEN_MAX
    begin(node, sign("bob"))

    # An ordinary write needs a coordinator to wait for the locks in a range, but does not count.
    clear = {"then": [{"op": "delete_range", "prefix": "users/ann/h"}]}
    waiting = background(send, node, ann, "POST /v1/txn", clear)

    def waits():
        holders = admin.send("GET /v1/locks").json()["open_transactions"]
        return waiting.done() or any(each["waiter_count"] for each in holders)

    until(waits, "the write waits", pause=0.01)
    ok(send(node, ann, f"POST /v1/txns/{holder}/rollback"))
    ok(waiting.result())
    assert [try_begin(node, ann).status for _ in range(2)] == [201, 429]
    users(streams=OPEN_MAX + 1)
    assert [try_begin(node, ann).status for _ in range(2)] == [201, 429]


def test_a_subject_has_a_share_of_the_memory(node, users):
    sign, value = users(), bytes(1 << 20)
    ann = sign("ann")
    small, large = begin(node, ann, put("users/ann/small")), begin(node, ann)
    puts = [send(node, ann, f"PUT /v1/kv/users/ann/big{n}?txn={large}", value) for n in range(32)]
    assert [each.status for each in puts[:-1]] == [202] * 31
    assert puts[-1].code == "overloaded" and "32 MiB" in puts[-1].text
    other = begin(node, sign("bob"))
    ok(send(node, sign("bob"), f"PUT /v1/kv/users/bob/big?txn={other}", value))
    ok(send(node, ann, f"POST /v1/txns/{small}/commit"))
    ok(send(node, ann, f"POST /v1/txns/{large}/rollback"))
    ok(send(node, ann, f"PUT /v1/kv/users/ann/big?txn={begin(node, ann)}", value))


@contextlib.contextmanager
def watching(node, secret, count):
    with contextlib.ExitStack() as streams:
        for _ in range(count):
            client = streams.enter_context(Client(node.url, secret))
            assert streams.enter_context(client.open("GET", WATCH)).status == 200
        yield


def test_a_subject_has_a_limit_of_streams(node, users):
    sign = users()
    with watching(node, sign("ann"), STREAMS_MAX):
        await_status(node, sign("ann", expires_in=900), f"GET {WATCH}", 429)
        ok(send(node, sign("bob"), f"GET {WATCH}"))
    await_status(node, sign("ann"), f"GET {WATCH}", 200)


def test_each_end_of_a_stream_frees_its_place(node, admin, users):
    ends = [
        (WATCH, 200),
        ("/v1/changes?prefix=common/&wait_seconds=0", 200),
        ("/v1/scan?prefix=common/&stream=true", 200),
        (f"/v1/scan?prefix=common/&stream=true&at={1 << 62}", 400),
        (WATCH, 200),
    ]
    for secret in (users(streams=1)("ann"), admin.create("shop", RIGHTS[-1], streams=1)):
        with watching(node, secret, 1):
            for path, _ in ends:
                await_status(node, secret, f"GET {path}", 429)
        for path, status in ends:
            await_status(node, secret, f"GET {path}", status)


@pytest.mark.parametrize("rate", ["requests_per_second", "bytes_per_second", "work_per_second"])
def test_a_debt_is_that_of_one_subject_and_outlasts_its_jwt(node, admin, users, rate):
    sign = users(**{rate: 1})
    writes = {"ops": [put(f"common/{rate}/{n}") for n in range(100)]}
    path = f"/v1/kv/common/{rate}/0"
    # One connection stays on one core, which knows the debt at once.
    with Client(node.url, sign("ann")) as client:
        ok(client.send("POST", "/v1/batch", writes))
        admin.create(rate, right("kv", "x/"))
        client.secret = sign("ann", expires_in=900)
        assert rate in problem(client.send("GET", path), 429, "rate_limited")["detail"]
        client.secret = sign("bob")
        ok(client.send("GET", path))
