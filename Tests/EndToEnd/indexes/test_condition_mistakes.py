"""An invalid or incomplete request with a condition gets a clear error, and changes nothing."""

from collections.abc import Iterator

import pytest
from declared import Json
from harness import Cluster, Response
from matching_rows import DELETE, NEW, NUMBER, STATE, TAKE, WRITES, Table, condition, where
from open_txns import Txn, ok, problem, put

#: Each request also has this write, which must not happen either.
BESIDE = put("t/beside")
PREFIX, MATCHING, ABSENT = {"prefix": "t/"}, {"matching": NEW}, {"exists": False}
WHOLE = PREFIX | MATCHING

WRONG_BOUNDS: dict[str, Json] = {
    "missing": {},
    "null prefix": {"prefix": None},
    "null start and end": {"start": None, "end": None},
    "empty prefix": {"prefix": ""},
    "empty prefix_base64": {"prefix_base64": ""},
    "empty start": {"start": ""},
    "empty end": {"end": ""},
    "empty start and end": {"start": "", "end": ""},
    "reversed": {"start": "u", "end": "t"},
    "prefix and start": PREFIX | {"start": "t/"},
    "prefix twice": PREFIX | {"prefix_base64": "dC8="},
    "no text": {"prefix": 7},
    "key": {"key": "t/0000000"},
    "key and prefix": PREFIX | {"key": "t/0000000"},
    "key and end": {"key": "t/0000000", "end": "u"},
    "all": {"all": True},
    "all and prefix": PREFIX | {"all": True},
}
WRONG_MATCHING: dict[str, object] = {
    "empty": {},
    "text": "state.eq.new",
    "list": NEW["where"],
    "only columns": {"columns": [STATE]},
    "null where": {"columns": [STATE], "where": None},
    "empty where": {"columns": [STATE], "where": []},
    "empty where_any": {"columns": [STATE], "where_any": []},
    "both empty": {"columns": [STATE], "where": [], "where_any": []},
    "null condition": {"columns": [STATE], "where": [None]},
    "no columns": {"where": NEW["where"]},
    "undeclared column": {"columns": [NUMBER], "where": NEW["where"]},
    "unknown type": where(STATE | {"type": "string"}, "eq", "new"),
    "unknown op": where(STATE, "like", "new"),
    "no constant": where(STATE, "eq"),
    "wrong constant": where(NUMBER, "gt", "many"),
    "unknown invalid": NEW | {"invalid": "skip"},
    "misspelt where": NEW | {"wher": [condition(STATE, "ne", "new")]},
    "limit": NEW | {"limit": 1},
    "order_by": NEW | {"order_by": [{"column": "state"}]},
    "prefix": NEW | {"prefix": "t/0000001"},
    "65 conditions": NEW | {"where": NEW["where"] * 65},
}
#: The error must name the first field.
WRONG_FIELDS: list[Json] = [
    {"create": True},
    {"ttl_seconds": 60},
    {"if_version": "1"},
    {"if_absent": True},
    {"dry_run": True},
    {"reverse": True, "limit": 1},
    {"limit": 0},
    {"limit": -1},
    {"limit": 10_001},
    {"limit": 1.5},
    {"return_entry": True},
    {"return_previous": True},
]


@pytest.fixture(scope="module")
def filled(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Table]:
    with Cluster(1, folder=tmp_path_factory.mktemp("mistakes")) as cluster:
        yield Table(cluster, is_indexed=True, is_split=True).create()


@pytest.fixture
def table(filled: Table) -> Iterator[Table]:
    filled.fill()
    with filled.unchanged():
        yield filled


def refusal(response: Response, place: str = "") -> str:
    """Returns the explanation, which has to point at the wrong part of the request."""
    codes = ("invalid_argument", "invalid_range", "unknown_field")
    assert response.status == 400 and response.code in codes, response
    found = response.json()
    assert found["retry"] == "no" and found["detail"].startswith(place), response
    return found["detail"]


def refusals(table: Table, op: Json) -> list[str]:
    """Sends the operation in each place that takes one."""
    beside = [] if "limit" in op else [BESIDE]
    return [
        refusal(table.send({"then": [op, *beside]}), "/then/0"),
        refusal(table.send({"then": beside, "otherwise": [op]}), "/otherwise/0"),
        refusal(table.node.send("POST", "/v1/batch", {"ops": [BESIDE, op]}), "/ops/1"),
    ]


def comparison_refusal(table: Table, comparison: Json) -> str:
    body = {"compare": [comparison], "then": [BESIDE], "otherwise": [BESIDE]}
    return refusal(table.send(body), "/compare/0")


@pytest.mark.parametrize("bounds", WRONG_BOUNDS.values(), ids=WRONG_BOUNDS)
def test_a_condition_needs_bounds(table: Table, bounds: Json) -> None:
    for op in WRITES.values():
        refusals(table, op | bounds | MATCHING)
        refusals(table, op | bounds | MATCHING | {"limit": 1})
    comparison_refusal(table, bounds | MATCHING | ABSENT)


@pytest.mark.parametrize("bounds", [PREFIX, {"start": "t/"}, {"start": "t/", "end": "u"}], ids=str)
@pytest.mark.parametrize("rest", [{}, {"matching": None}, {"limit": 1}], ids=str)
def test_bounds_need_a_condition(table: Table, bounds: Json, rest: Json) -> None:
    for op in WRITES.values():
        assert all("matching" in each for each in refusals(table, op | bounds | rest))


@pytest.mark.parametrize("matching", WRONG_MATCHING.values(), ids=WRONG_MATCHING)
def test_a_wrong_condition(table: Table, matching: object) -> None:
    details = [comparison_refusal(table, PREFIX | ABSENT | {"matching": matching})]
    for op in WRITES.values():
        details += refusals(table, op | PREFIX | {"matching": matching})
    assert all("/matching" in each for each in details), details


@pytest.mark.parametrize("fields", WRONG_FIELDS, ids=str)
def test_a_wrong_field_is_named(table: Table, fields: Json) -> None:
    for op in WRITES.values():
        details = refusals(table, op | WHOLE | fields)
        assert all(next(iter(fields)) in each for each in details), details


def test_each_operation_returns_only_its_kind_of_entries(table: Table) -> None:
    refusals(table, DELETE | WHOLE | {"limit": 1, "return_entry": True})
    refusals(table, TAKE | WHOLE | {"limit": 1, "return_previous": True})


def test_the_patch_is_checked_even_if_no_row_matches(table: Table) -> None:
    nowhere = {"prefix": "nowhere/"} | MATCHING
    for op in ({"op": "merge"}, {"op": "merge", "value_json": [1]}, DELETE | {"value": "1"}):
        refusals(table, op | nowhere)
    refusals(table, {"op": "patch", "value_json": [{"op": "plus"}]} | nowhere)


@pytest.mark.parametrize(
    "op",
    [
        {"op": "delete_range"} | PREFIX,
        {"op": "scan"} | PREFIX,
        {"op": "count"} | PREFIX,
        {"op": "insert", "value": "1"} | PREFIX,
        {"op": "get", "key": "t/0000000"},
        {"op": "touch", "key": "t/0000000", "ttl_seconds": 60},
        {"op": "increment", "key": "t/counter"},
        put("t/0000000"),
    ],
    ids=lambda op: op["op"],
)
def test_no_other_operation_ignores_a_condition(table: Table, op: Json) -> None:
    assert all("matching" in each for each in refusals(table, op | MATCHING))


def test_a_write_of_one_key_takes_no_limit(table: Table) -> None:
    for op in WRITES.values():
        refusals(table, op | {"key": "t/0000000", "limit": 1})


def test_an_operation_with_a_limit_is_alone(table: Table) -> None:
    step, read = TAKE | WHOLE | {"limit": 1}, {"op": "get", "key": "a"}
    for body in [
        {"then": [step, put("a")]},
        {"then": [read, step]},
        {"then": [step, step | {"prefix": "u/"}]},
        {"then": [step], "otherwise": [read]},
        {"then": [step], "compare": [{"key": "a"} | ABSENT]},
        {"otherwise": [step], "compare": [{"key": "a", "exists": True}]},
    ]:
        assert "limit" in refusal(table.send(body)), body


@pytest.mark.parametrize(
    "fields",
    [
        {},
        {"exists": None},
        {"version": "0"},
        {"value": "1"},
        {"less": "1"},
        {"path": "/state", "op": "is_null"},
        ABSENT | {"version": "0"},
        ABSENT | {"limit": 1},
    ],
    ids=str,
)
def test_a_range_is_compared_only_for_its_absence(table: Table, fields: Json) -> None:
    comparison_refusal(table, PREFIX | fields)
    comparison_refusal(table, WHOLE | fields)


def test_the_refusal_of_exists_advises_the_other_branch(table: Table) -> None:
    for comparison in PREFIX, WHOLE:
        assert "otherwise" in comparison_refusal(table, comparison | {"exists": True})


def test_the_other_routes_take_no_condition(table: Table) -> None:
    for request in [
        ("POST", "/v1/delete-range", WHOLE),
        ("POST", "/v1/raw/batch", {"ops": [DELETE | WHOLE]}),
        ("DELETE", "/v1/entry?prefix=t/", None),
        ("DELETE", "/v1/entry?key=t/0000000&matching=state.eq.paid", None),
        ("DELETE", "/v1/kv/t/0000000?matching=state.eq.paid", None),
        ("DELETE", "/v1/kv/t/0000000?limit=1", None),
        ("PATCH", "/v1/kv/t/0000000?prefix=t/", {"state": "taken"}),
        ("PUT", "/v1/entry", {"key": "t/0000000", "value": "1"} | MATCHING),
    ]:
        assert table.node.send(*request).status == 400, request


NEW_FORMS = [
    *({"ops": [op | WHOLE | limit]} for op in WRITES.values() for limit in ({}, {"limit": 1})),
    *({"ops": [BESIDE], "compare": [bounds | ABSENT]} for bounds in (PREFIX, WHOLE)),
]


@pytest.mark.parametrize("body", NEW_FORMS)
def test_commits_and_open_transactions_refuse_the_new_forms(table: Table, body: Json) -> None:
    version = table.node.get("/v1/version")["version"]
    refusal(table.node.send("POST", "/v1/commit", body | {"read_version": version}))
    refusal(table.node.send("POST", "/v1/txns", body))
    txn = Txn(table.cluster)
    refusal(txn.step("POST", "/v1/batch", body))
    refusal(txn.commit(body))
    ok(txn.commit())


def test_a_query_in_an_open_transaction_is_told_what_to_use_instead(table: Table) -> None:
    txn = Txn(table.cluster)
    response = txn.step("POST", "/v1/query", PREFIX | NEW)
    assert "lock" in problem(response, 400, response.code)["detail"]
    ok(txn.rollback())
