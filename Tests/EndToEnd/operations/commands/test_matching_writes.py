"""`kv delete` and `kv patch` with the conditions of `kv query`, and `kv txn` with these forms."""

import base64
import json
import re
from collections import Counter
from collections.abc import Callable, Iterator

import pytest
from harness import Cluster, Node, Programs, patience
from harness.programs import Running
from harness.proxy import Proxy, problem

Shell = Callable[..., Running]

# Half of the rows match, which takes three steps.
ROWS = 5000
NEW = "--prefix p/ --where state:text.eq.new"
COUNT_UP = f"""martlet kv patch {NEW} '[{{"op":"increment","path":"/n","value":1}}]' --yes"""


def put(node: Node, values: dict[str, object]) -> None:
    puts = [{"op": "put", "key": key, "value_json": value} for key, value in values.items()]
    node.succeed("POST", "/v1/txn", {"then": puts})


def tally(node: Node) -> Counter[tuple[str, int]]:
    """How many rows have each state and number."""
    query = "/v1/query?columns=state:text,n:int64&group_by=state,n&aggregates=count"
    groups = map(json.loads, node.send("GET", query).text.splitlines())
    return Counter({(row["state"], row["n"]): row["count"] for row in groups})


def resumption(failed: Running) -> str:
    found = re.search(r"the same with (--resume [\w.=-]+)", failed.messages + failed.text)
    assert found, failed.messages
    return found[1]


UNTOUCHED = Counter({("new", 0): ROWS // 2 + 2, ("done", 0): ROWS // 2})
COUNTED_ONCE = Counter({("new", 0): 2, ("new", 1): ROWS // 2, ("done", 0): ROWS // 2})


@pytest.fixture
def rows(node: Node) -> None:
    """The keys on either side of the prefix match too."""
    put(node, {f"p/{n:04}": {"state": ["new", "done"][n % 2], "n": 0} for n in range(ROWS)})
    put(node, {key: {"state": "new", "n": 0} for key in ("p", "p0")})


@pytest.fixture
def proxy(node: Node, programs: Programs, rows: None) -> Iterator[Proxy]:
    with Proxy(node) as proxy:
        programs.url = proxy.url
        yield proxy
        proxy.shutdown()


def test_each_step_of_a_deletion_has_its_own_name(node: Node, proxy: Proxy, shell: Shell) -> None:
    assert shell(f"martlet kv delete {NEW} --dry-run").text == "2500 keys would be removed\n"
    assert proxy.writes == []
    done = shell(f"martlet kv delete {NEW} --yes")
    assert done.text == "2500 keys removed\n"
    assert len({headers["Idempotency-Key"] for headers, _ in proxy.writes}) == len(proxy.writes) > 2
    assert tally(node) == {("new", 0): 2, ("done", 0): ROWS // 2}
    shell(done.messages.split("undo: ")[1])
    assert tally(node) == UNTOUCHED


def test_a_merge_takes_bounds_alternatives_and_input(node: Node, rows: None, shell: Shell) -> None:
    conditions = "-c 'n:int64, state:text' --where-any ' state.eq.done' --where-any n.gt.0"
    patch = f"""echo '{{"n":7}}' | martlet kv patch --start p/0010 --end p/0020 {conditions}"""
    assert json.loads(shell(f"{patch} --dry-run --json").text) == {"count": 5, "dry_run": True}
    answer = json.loads(shell(f"{patch} --yes --json").text)
    assert answer["count"] == tally(node)["done", 7] == 5
    assert answer["version"] == node.get("/v1/entry?key=p/0011")["version"]


def test_a_step_without_rows_ends_no_run(new_cluster: Callable[..., Cluster], shell: Shell) -> None:
    cluster = new_cluster(1)
    put(cluster[0], {"p/1": {"state": "done"}, "p/5": {"state": "new"}, "p/9": {"state": "new"}})
    for key in ("p/3", "p/7", "p/8"):
        cluster.split(key, "kv")
    delete = f"martlet kv delete {NEW} --url {cluster[0].url}"
    assert shell(f"{delete} --dry-run").text == "2 keys would be removed\n"
    assert shell(f"{delete} --yes").text == "2 keys removed\n"
    assert cluster[0].get("/v1/count")["count"] == 1


def test_lost_responses_and_second_runs_patch_once(node: Node, proxy: Proxy, shell: Shell) -> None:
    proxy.steps = ["lose", None, "lose"]
    for _ in range(2):
        assert shell(f"{COUNT_UP} --idempotency-key count-up").text == "2500 keys patched\n"
    assert tally(node) == COUNTED_ONCE


def test_a_refused_step_reports_the_count(node: Node, proxy: Proxy, shell: Shell) -> None:
    proxy.steps = [None, problem(403, "permission_denied")]
    failed = shell(f"{COUNT_UP} --json", 69)
    assert json.loads(failed.text)["detail"].startswith("1000 keys patched, then: ")
    rest = f"{COUNT_UP} {resumption(failed)}"
    assert shell(f"{rest} --dry-run").text == "1500 keys would be patched\n"
    assert shell(rest).text == "1500 keys patched\n"
    assert tally(node) == COUNTED_ONCE
    assert "outside the range" in shell(rest.replace("p/", "q/", 1), 64).messages


@pytest.mark.parametrize("earlier", [0, 1])
def test_a_step_with_an_unknown_outcome_is_resumed_once(
    node: Node, proxy: Proxy, shell: Shell, earlier: int
) -> None:
    proxy.steps = [None] * earlier + ["lose"] * 10_000
    failed = shell(f"{COUNT_UP} --timeout {patience(2)}s", 76)
    assert f"{earlier * 1000} keys patched, then: " in failed.messages
    assert tally(node)["new", 1] == (earlier + 1) * 1000
    proxy.steps = []
    shell(f"{COUNT_UP} {resumption(failed)}")
    assert tally(node) == COUNTED_ONCE


@pytest.mark.parametrize(
    ("row", "code", "status"),
    [({"state": 5}, "type_mismatch", 65), ({"state": "new", "n": "a"}, "patch_failed", 1)],
)
def test_a_run_goes_on_after_a_row_is_corrected(
    node: Node, rows: None, shell: Shell, row: object, code: str, status: int
) -> None:
    put(node, {"p/3000": row})
    failed = shell(COUNT_UP, status)
    assert f"error[{code}]: 1000 keys patched" in failed.messages and "p/3000" in failed.messages
    put(node, {"p/3000": {"state": "new", "n": 0}})
    assert shell(f"{COUNT_UP} {resumption(failed)}").text == "1500 keys patched\n"
    assert tally(node) == COUNTED_ONCE


def test_a_wrong_type_may_count_as_null(node: Node, shell: Shell) -> None:
    put(node, {"p/1": {"state": 5}, "p/2": {"state": "new"}})
    failed = shell(f"martlet kv delete {NEW} --yes", 65)
    assert "--invalid-null" in failed.messages and "--resume" not in failed.messages
    assert shell(f"martlet kv delete {NEW} --yes --invalid-null").text == "1 key removed\n"


def test_a_dry_run_warns_of_a_misspelt_column(rows: None, shell: Shell) -> None:
    done = shell("martlet kv delete --prefix p/ --where staet:text.is_null --dry-run")
    assert done.text == f"{ROWS} keys would be removed\n"
    assert "warning[column_missing]" in done.messages


def test_keys_that_are_no_text_take_steps(node: Node, shell: Shell) -> None:
    keys = [base64.b64encode(b"\xff\xff" + n.to_bytes(2, "big")).decode() for n in range(1500)]
    puts = [{"op": "put", "key_base64": key, "value_json": {"n": 0}} for key in keys]
    node.succeed("POST", "/v1/txn", {"then": puts})
    done = shell("martlet kv delete --base64 --prefix /w== --where n:int64.eq.0 --yes")
    assert done.text == "1500 keys removed\n"


@pytest.mark.parametrize("command", ["delete", "patch '{\"n\":1}'"])
def test_an_incomplete_command_writes_nothing(proxy: Proxy, shell: Shell, command: str) -> None:
    where = "--where state:text.eq.new"
    for options, words in {
        NEW: "needs --yes",
        f"{where} --yes": "either --prefix",
        f"p/ {where} --yes": "no key",
        f"p/0000 {NEW} --yes": "no key",
        f"--start p/ {where} --yes": "both --start and --end",
        f"--end q {where} --yes": "both --start and --end",
        f"--start p/1 {NEW} --yes": "either --prefix",
        f"--prefix '' {where} --yes": "at least one byte",
        f"--start '' --end q {where} --yes": "at least one byte",
        f"--start p --end '' {where} --yes": "at least one byte",
        f"--start q --end p {where} --yes": "does not follow",
        "--start p --end q --yes": "need a condition",
        "--prefix p/ -c state:text --yes": "need a condition",
        "--prefix p/ --invalid-null --yes": "need a condition",
        "--prefix p/ --resume 1.cC8x.name --yes": "need a condition",
        "--prefix p/ --where '' --yes": "is no condition",
        "--prefix p/ --where state.eq.new --yes": "--where: ",
        f"{NEW} --resume p/1 --yes": "Copy the position",
        f"{NEW} --if-version 5 --yes": "goes with one key",
    }.items():
        assert words in shell(f"martlet kv {command} {options}", 64).messages, options
    assert proxy.writes == []


def test_a_patch_refuses_what_needs_a_key(node: Node, rows: None, shell: Shell) -> None:
    for option in ("--create", "--merge", "--ttl 5s", "--print-value"):
        assert "one key" in shell(f"martlet kv patch {NEW} {{}} --yes {option}", 64).messages
    assert "need a condition" in shell("martlet kv patch --prefix p/ {} --yes", 64).messages
    shell("""martlet kv patch p/0000 '{"n":1}' --dry-run""", 64)
    shell("martlet kv patch", 64)
    for patch in ("p/0000", "5", "'{'", """'{"op":"remove","path":"/n"}'"""):
        shell(f"martlet kv patch {NEW} {patch} --yes", 65)
    shell(f"martlet raw delete {NEW} --yes", 64)
    assert tally(node) == UNTOUCHED


@pytest.mark.parametrize("bounds", ["--prefix shop/users/", "--prefix shop/", "--start a --end z"])
def test_an_indexed_sql_table_is_refused(node: Node, shell: Shell, bounds: str) -> None:
    table = {"name": "users", "indexes": [{"state": "ready"}]}
    put(node, {"shop/.tables/users": table, "shop/users/1": {"n": 0}})
    for command in ("delete", "patch {}"):
        failed = shell(f"martlet kv {command} {bounds} --where n:int64.eq.0 --yes", 64)
        assert "error[sql_table]" in failed.messages


def test_a_transaction_passes_the_forms_on(node: Node, programs: Programs, shell: Shell) -> None:
    put(node, {"p/1": {"n": 10**30, "state": "new"}, "p/2": {"state": "new"}})
    new = {
        "prefix": "p/",
        "matching": {
            "columns": [{"name": "state", "type": "text"}],
            "where": [{"column": "state", "op": "eq", "value": "new"}],
        },
    }
    take = {"op": "merge", "value_json": {"state": "taken"}, "limit": 1, "return_entry": True}
    (programs.folder / "take").write_text(json.dumps({"then": [take | new]}))
    (result,) = json.loads(shell("martlet kv txn take --value-json").text)["results"]
    assert (result["count"], result["next"]["end"]) == (1, "p0")
    assert result["entries"][0]["value_json"] == {"n": 10**30, "state": "taken"}
    check = {"compare": [new | {"exists": False}], "otherwise": [new | {"op": "delete"}]}
    (programs.folder / "check").write_text(json.dumps(check))
    assert json.loads(shell("martlet kv txn check", 1).text)["results"][0]["count"] == 1
