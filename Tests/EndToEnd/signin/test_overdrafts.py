"""How far one request may overdraw the limits of its token, through the leader and another node."""

import pytest
from admin import Admin, right, send
from harness import MIB, SMALL, Cluster
from open_txns import ok, problem, put

LARGE = bytes(4 * MIB)
ROWS = 4_000
#: Each costs 250 units, and together they need more than the least bound of 250,000.
COUNTS = [{"op": "count", "prefix": "a/rows/"}] * 1100
PATIENT = {"Request-Timeout": "300"}


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with Cluster(2, options=SMALL, folder=tmp_path_factory.mktemp("overdrafts")) as cluster:
        cluster.split("z/", "kv")
        yield cluster


@pytest.fixture(scope="module")
def admin(nodes):
    admin = Admin(nodes[0])
    for base in ("/v1", "/v1/raw"):
        admin.send(f"PUT {base}/kv/a/large", LARGE)
    admin.send("POST /v1/batch", {"ops": [put(f"a/rows/{number}") for number in range(ROWS)]})
    return admin


@pytest.fixture(params=[0, 1])
def caller(nodes, admin, request):
    """A function that returns a function which sends with a new token that has these limits."""

    def create(**limits):
        name = "".join(filter(str.isalnum, request.node.name))[-60:].lower()
        secret = admin.create(name, right("kv", ""), right("raw", ""), **limits)
        return lambda *sent: send(nodes[request.param], secret, *sent)

    return create


def rewrites(count, key):
    """Each pair stores the large value again, and shows its place in the order."""
    touch = {"op": "touch", "key": "a/large", "ttl_seconds": 3600}
    return {"ops": [touch, {"op": "increment", "key": key}] * count}


@pytest.mark.parametrize("base", ["/v1", "/v1/raw"])
def test_a_batch_ends_if_its_debt_outlasts_its_timeout(caller, admin, base, request):
    key = f"a/{request.node.name.replace('/', '')}"
    batch = ok(caller(bytes_per_second=1000)(f"POST {base}/batch", rewrites(100, key))).json()
    codes = [each.get("error", {}).get("code") for each in batch["results"]]
    stored = codes[::2].count(None)
    assert 15 <= stored <= 17
    assert codes[::2] == [None] * stored + ["rate_limited"] * (100 - stored)
    assert set(codes[1::2]) <= {None, "rate_limited"}
    assert int(admin.send(f"GET {base}/kv/{key}").text) == codes[1::2].count(None)


@pytest.mark.parametrize("limit", [{"bytes_per_second": 16 * MIB}, {"work_per_second": 16_000}])
def test_a_batch_pauses_and_keeps_its_order(caller, request, limit):
    key = f"a/{request.node.name}"
    timed = {"Martlet-Timing": "true", **PATIENT}
    response = ok(caller(**limit)("POST /v1/batch", rewrites(20, key), timed))
    assert response.json()["failed"] == 0
    assert [int(each["value"]) for each in response.json()["results"][1::2]] == [*range(1, 21)]
    assert "throttle;" in response.headers["Server-Timing"]


def test_a_batch_that_stores_only_its_body_never_pauses(caller):
    ops = [put(f"a/plain/{number}", "v" * 1600) for number in range(10_000)]
    limited = caller(bytes_per_second=1, work_per_second=1)
    assert ok(limited("POST /v1/batch", {"ops": ops})).json()["failed"] == 0


@pytest.mark.parametrize("keys", [[], ["a/written"], ["a/written", "z/written"]])
def test_a_transaction_is_refused_beyond_ten_seconds_of_work(caller, admin, keys):
    body = {"then": [*COUNTS, *map(put, keys)]}
    response = caller(work_per_second=100)("POST /v1/txn", body, PATIENT)
    refusal = problem(response, 413, "request_too_large")
    assert "work_per_second" in refusal["detail"]
    for key in keys:
        assert send(admin.node, admin.secret, f"GET /v1/kv/{key}").status == 404


def test_a_higher_limit_allows_a_longer_transaction(caller):
    body = {"then": [*COUNTS, put("a/allowed")]}
    response = ok(caller(work_per_second=100_000)("POST /v1/txn", body, PATIENT))
    assert response.json()["results"][-2]["count"] == ROWS
