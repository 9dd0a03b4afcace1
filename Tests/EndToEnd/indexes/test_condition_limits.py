"""What a condition needs and costs: rights, work, space, the limits of a request, and the gate."""

from collections.abc import Callable, Iterator

import pytest
from admin import right
from declared import Json, declare
from harness import SMALL, Client, Cluster, Node, Response, until
from matching_rows import (
    DELETE,
    LOST,
    NEW_ROWS,
    NUMBER,
    SEARCHES_MAX,
    STATE,
    TAKE,
    WRITES,
    Table,
    increment,
    named,
    sizes,
    steps,
    where,
    work,
)
from open_txns import ok, problem, put

TIMED = {"Martlet-Timing": "true"}
#: The conditions of a transaction examine at most so many rows in one region.
EXAMINED_ROWS_MAX = 100_000
#: One unit of work reads so many records, and a written key costs so many units.
RECORDS_PER_WORK = 16
WORK_PER_KEY = 2


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Table]:
    """A table on three nodes with tokens. The node that gets its requests leads no region."""
    with Cluster(3, tokens=True, folder=tmp_path_factory.mktemp("guarded")) as cluster:
        table = Table(cluster, is_split=True).create()
        for region in cluster.regions():
            cluster.transfer_leader(region["region_id"], cluster[0].id)
        yield table


@pytest.fixture
def table(guarded: Table) -> Table:
    guarded.node.succeed("POST", "/v1/delete-range", {"all": True})
    guarded.fill()
    return guarded


class Tenant:
    """Sends requests with a new token."""

    def __init__(self, node: Node, *rights: Json, **terms: int) -> None:
        self.node, self.name = node, f"t{named()['Idempotency-Key']}"
        created = node.succeed("PUT", f"/v1/tokens/{self.name}", {"rights": rights, **terms})
        self.secret = created["secret"]
        until(lambda: self.send("GET", "/v1/token").status == 200, "the node knows the token")

    def send(self, method: str, path: str, body: Json | None = None) -> Response:
        with Client(self.node.url, self.secret) as client:
            return client.send(method, path, body, TIMED)

    def txn(self, **body: list[Json]) -> Response:
        return self.send("POST", "/v1/txn", body)


def test_a_comparison_needs_the_right_to_read_its_whole_range(table: Table) -> None:
    comparisons = [table.lacks(LOST), {"prefix": table.prefix, "exists": False}]
    reader = Tenant(table.node, right("kv", "t/", "r"), right("kv", "own/", "w"))
    assert ok(reader.txn(compare=comparisons[:1], then=[put("own/1")])).json()["succeeded"]
    assert not ok(reader.txn(compare=comparisons)).json()["succeeded"]
    for bounds in {"prefix": "t"}, {"start": "t/"}, {"end": "t0"}, {"start": "t/", "end": "t00"}:
        problem(reader.txn(compare=[bounds | {"exists": False}]), 403, "permission_denied")
    for lacking in right("kv", "t/", "w"), right("kv", "t/0"), right("raw", "t/"):
        tenant = Tenant(table.node, lacking)
        for comparison in comparisons:
            problem(tenant.txn(compare=[comparison]), 403, "permission_denied")


@pytest.mark.parametrize("op", WRITES.values(), ids=WRITES)
def test_a_write_needs_both_rights_to_its_whole_range(table: Table, op: Json) -> None:
    read, write, part = right("kv", "t/", "r"), right("kv", "t/", "w"), right("kv", "t/0")
    before = table.rows()
    with table.unchanged():
        for rights in [read], [write], [read, part], [write, part]:
            tenant = Tenant(table.node, *rights)
            for each in table.over(op), table.over(op, LOST), table.over(op, limit=1):
                problem(tenant.txn(then=[each]), 403, "permission_denied")
                batch = tenant.send("POST", "/v1/batch", {"ops": [each]})
                problem(batch, 403, "permission_denied")
            problem(tenant.txn(otherwise=[table.over(op)]), 403, "permission_denied")
    tenant = Tenant(table.node, right("kv", "t/"))
    list(steps(lambda op: ok(tenant.txn(then=[op])).json()["results"][0], table.over(op, limit=2)))
    table.require_changed(before, op, NEW_ROWS)


@sizes(4000, 45_000)
def test_a_limited_token_pays_for_what_its_conditions_read(table: Table, size: int) -> None:
    table.fill(size)
    table.write(table.put(size, {"n": "no number"}))
    last_row = where(NUMBER, "eq", size - 1) | {"invalid": "null"}
    last_region = table.between(20, size, TAKE, LOST)
    least = (size - 20) // RECORDS_PER_WORK
    for route, body, status in [
        ("txn", {"compare": [table.lacks(LOST)]}, 200),
        ("txn", {"compare": [table.lacks(LOST)], "then": [put("z")]}, 200),
        ("txn", {"compare": [table.lacks(last_row)], "then": [put("z")]}, 200),
        ("txn", {"then": [table.over(DELETE, LOST)]}, 200),
        ("txn", {"then": [last_region]}, 200),
        ("txn", {"then": [last_region | {"limit": 10_000}]}, 200),
        ("txn", {"then": [table.over(TAKE, where(NUMBER, "lt", 0))]}, 422),
        ("batch", {"ops": [table.over(TAKE, LOST)]}, 200),
    ]:
        # The token needs most of a minute to earn the work of one such request.
        tenant = Tenant(table.node, right("kv", ""), work_per_second=5)
        response = tenant.send("POST", f"/v1/{route}", body)
        assert response.status == status, response
        assert work(response) >= least, body
        assert table.node.metric("martlet_token_work_total", tenant.name) >= least
        problem(tenant.send("POST", f"/v1/{route}", body), 429, "rate_limited")


@pytest.mark.parametrize("op", WRITES.values(), ids=WRITES)
@pytest.mark.parametrize("start", [0, 20], ids=["three regions", "one region"])
def test_each_changed_row_costs_the_work_of_a_write(table: Table, op: Json, start: int) -> None:
    end = start + 1000
    by_keys = [op | {"key": key} for key in table.keys(range(start, end, 2))]
    paid = []
    for ops in [table.between(start, end, op)], by_keys:
        table.fill(end)
        paid.append(work(ok(table.send({"then": ops}, TIMED))))
    assert min(paid) >= len(by_keys) * WORK_PER_KEY, paid


def test_each_changed_row_counts_for_an_allowance(table: Table) -> None:
    """A row costs its key, its new value and 100 bytes."""
    table.write(*(table.put(n, {"state": "new", "text": "x" * 1000}) for n in range(20, 60)))
    tenant = Tenant(table.node, right("kv", ""), write_bytes_per_day=20_000)
    ok(tenant.txn(then=[table.between(20, 30, TAKE)]))
    # The size is known only after the search, so one request may overdraw the allowance.
    responses = [tenant.txn(then=[table.between(n, n + 10, TAKE)]) for n in (30, 40)]
    problem(responses[1], 507, "quota_exceeded")
    assert table.count(where(STATE, "eq", "taken")) == (10 if responses[0].code else 20)


def test_an_index_spares_the_work_of_a_scan(new_cluster: Callable[..., Cluster]) -> None:
    table, rows = Table(new_cluster(1), is_indexed=True).create(), 20_000
    table.fill(rows)
    table.write(*(table.put(number, {"state": "lost"}) for number in (rows - 2, rows - 1)))
    for body in [
        {"compare": [table.lacks(where(NUMBER, "lt", 0))], "then": [put("a")]},
        {"then": [table.over(TAKE, limit=1)]},
        {"then": [table.over(TAKE, LOST, limit=1)]},
        {"then": [table.over(DELETE, LOST)]},
    ]:
        assert work(ok(table.send(body, TIMED))) < rows // RECORDS_PER_WORK // 10, body
    assert table.node.get("/v1/count?prefix=t/")["count"] == rows - 1


def test_too_many_rows_need_a_limit_or_an_index(new_cluster: Callable[..., Cluster]) -> None:
    table, rows = Table(new_cluster(1)), EXAMINED_ROWS_MAX + 10_000
    table.fill(rows)
    table.write(*(table.put(number, {"state": "lost"}) for number in (0, rows)))
    nothing = where(STATE, "eq", "nothing")
    most = table.between(0, 60_000, {"exists": False}, nothing)
    assert table.holds(most) and not table.holds(table.lacks(LOST))
    for body in [
        {"compare": [table.lacks(nothing)], "then": [put("a")], "otherwise": [put("a")]},
        {"then": [put("a"), table.over(DELETE, LOST)]},
        # The conditions of a transaction share the limit.
        {"compare": [most], "then": [table.between(50_000, rows + 1, DELETE, LOST)]},
    ]:
        detail = problem(table.send(body), 413, "request_too_large")["detail"]
        assert "limit" in detail and "index" in detail
    assert table.node.get("/v1/count")["count"] == rows + 1
    counts = [each["count"] for each in steps(table.run, table.over(increment("x"), LOST, limit=9))]
    assert sum(counts) == 2 and len(counts) > 2

    declare(table.node, {"prefix": table.prefix, "columns": [STATE]}, "state")
    assert table.holds(table.lacks(nothing))
    assert table.run(table.over(DELETE, LOST)) == {"ok": True, "count": 2}


def test_a_transaction_has_a_limited_number_of_conditions(table: Table) -> None:
    compare = [table.lacks(LOST)] * SEARCHES_MAX
    assert table.holds(*compare)
    with table.unchanged():
        refusal = table.send({"compare": compare, "then": [table.over(TAKE)]})
    assert problem(refusal, 413, "request_too_large")["limit"] == SEARCHES_MAX


def require_that_only_deletes_pass(table: Table, code: str) -> None:
    before = table.rows()
    with table.unchanged():
        for op in TAKE, WRITES["patch"]:
            problem(table.send({"then": [table.over(op)]}), 507, code)
            problem(table.send({"then": [table.over(op, limit=1)]}), 507, code)
        assert table.holds(table.lacks(LOST))
    assert table.run(table.over(DELETE, limit=2))["count"] == 2
    batch = table.node.succeed("POST", "/v1/batch", {"ops": [table.between(4, 8, DELETE)]})
    assert batch["results"][0]["count"] == 2
    ok(table.send({"compare": [table.lacks(LOST)], "then": [table.over(DELETE)]}))
    table.require_changed(before, DELETE, NEW_ROWS)


@pytest.mark.parametrize("is_split", [False, True])
def test_above_a_quota_only_deletes_pass(new_cluster, is_split: bool) -> None:
    table = Table(new_cluster(1), is_indexed=True, is_split=is_split).create()
    table.fill()
    table.node.succeed("PUT", "/v1/quotas/t", {"space": "kv", "prefix": "t/", "bytes": 1})
    until(lambda: table.send({"then": [table.put(1, {})]}).status == 507, "the quota holds")
    with table.unchanged():
        wider = table.over(TAKE) | {"prefix": "t"}
        problem(table.send({"then": [wider]}), 507, "quota_exceeded")
    require_that_only_deletes_pass(table, "quota_exceeded")


@pytest.mark.parametrize("is_split", [False, True])
def test_on_a_full_disk_only_deletes_pass(new_cluster, is_split: bool) -> None:
    cluster = new_cluster(1, options=(*SMALL, "--capacity", "1GiB"))
    table = Table(cluster, is_indexed=True, is_split=is_split).create()
    table.fill()
    with (table.node.data / "sparse").open("wb") as file:
        file.truncate(2**30)
    until(lambda: table.send({"then": [put("a")]}).code == "disk_full", "a full disk")
    require_that_only_deletes_pass(table, "disk_full")


def test_the_new_forms_wait_for_the_end_of_the_upgrade(new_cluster) -> None:
    table = Table(new_cluster(1, options=(*SMALL, "--hold-upgrade")))
    table.fill()
    before = table.rows()
    ops = [table.over(op, **limit) for op in WRITES.values() for limit in ({}, {"limit": 1})]
    with table.unchanged():
        for body in [
            *({"then": [op]} for op in ops),
            {"otherwise": ops[:1]},
            {"compare": [table.lacks()]},
            {"compare": [{"prefix": "u/", "exists": False}], "then": [table.put(0, {})]},
        ]:
            assert table.send(body).code == "store_outdated", body
        for op in ops:
            assert table.node.send("POST", "/v1/batch", {"ops": [op]}).code == "store_outdated"
    table.node.stop()
    (node,) = table.cluster
    node.options.remove("--hold-upgrade")
    table.cluster.start([node])
    until(lambda: table.send({"then": ops[:1]}).status == 200, "the end of the upgrade")
    table.require_changed(before, TAKE, NEW_ROWS)
