"""Comparisons and writes by a condition, and a table of numbered rows on which to try them."""

import contextlib
import json
import re
import uuid
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any

import pytest
from declared import Json, declare
from harness import Cluster, Node, Response, guarantee, target
from open_txns import ok

STATE: Json = {"name": "state", "type": "text"}
NUMBER: Json = {"name": "n", "type": "int64"}
BOUNDS = [name + suffix for name in ("prefix", "start", "end") for suffix in ("", "_base64")]
#: A table has so many rows, and its further regions begin at these.
ROWS = 30
BORDERS = (10, 20)
#: The numbers of the rows that are new at first. The others are paid.
NEW_ROWS = range(0, ROWS, 2)
#: One transaction writes this many rows of a table.
ROWS_PER_FILL = 5000
#: A transaction has at most so many comparisons of ranges and writes by a condition.
SEARCHES_MAX = 256
#: No operation of these tests needs more requests to reach the end of its range.
STEPS_MAX = 2000


def condition(column: Json, op: str, value: object = None) -> Json:
    return {"column": column["name"], "op": op} | ({} if value is None else {"value": str(value)})


def where(column: Json, op: str, value: object = None) -> Json:
    """A `matching` with one condition."""
    return {"columns": [column], "where": [condition(column, op, value)]}


NEW = where(STATE, "eq", "new")
#: No row matches it at first.
LOST = where(STATE, "eq", "lost")
#: Each operation that takes a condition. No row is new after one of them.
WRITES: dict[str, Json] = {
    "merge": {"op": "merge", "value_json": {"state": "taken"}},
    "patch": {"op": "patch", "value_json": [{"op": "add", "path": "/state", "value": "taken"}]},
    "delete": {"op": "delete"},
}
TAKE, DELETE = WRITES["merge"], WRITES["delete"]


def increment(member: str, amount: int = 1) -> Json:
    step = {"op": "increment", "path": f"/{member}", "value": amount}
    return {"op": "patch", "value_json": [step]}


def returning(op: Json) -> Json:
    return op | {"return_previous" if op["op"] == "delete" else "return_entry": True}


def sizes(small: int, full: int) -> pytest.MarkDecorator:
    """Runs a test with each as its `size`, the full one only among the long tests."""
    return pytest.mark.parametrize("size", [small, pytest.param(full, marks=pytest.mark.long)])


def named() -> dict[str, str]:
    return {"Idempotency-Key": str(uuid.uuid4())}


def work(response: Response) -> int:
    """Of a request with the header Martlet-Timing."""
    return int(re.findall(r"work;desc=(\d+)", response.headers["Server-Timing"])[0])


def steps(run: Callable[[Json], Json], op: Json) -> Iterator[Json]:
    """Yields the results of an operation with a limit, up to the end of its range."""
    for _ in range(STEPS_MAX):
        result = run(op)
        assert result["ok"] and result["count"] <= op["limit"], result
        yield result
        if "next" not in result:
            return
        op = {name: value for name, value in op.items() if name not in BOUNDS} | result["next"]
    pytest.fail(f"{op} has no last step")


@contextlib.contextmanager
def failing(node: Node, name: str, actions: str) -> Iterator[Callable[[], int]]:
    """Yields a function that counts the hits of the failpoint."""
    path = f"/v1/debug/failpoints/{name}"
    earlier = node.get(path)["hits"]
    node.succeed("PUT", path, {"actions": actions})
    try:
        yield lambda: node.get(path)["hits"] - earlier
    finally:
        node.succeed("DELETE", path)


@dataclass
class Table:
    """The rows below a prefix, each with a state and a number."""

    cluster: Cluster
    prefix: str = "t/"
    is_indexed: bool = False
    is_split: bool = False

    def create(self) -> "Table":
        self.cluster.configure(balance=False)
        for number in BORDERS if self.is_split else ():
            self.cluster.split(self.key(number), "kv")
        for column in (STATE, NUMBER) if self.is_indexed else ():
            name = f"{self.prefix[:-1]}-{column['name']}"
            declare(self.node, {"prefix": self.prefix, "columns": [column]}, name)
        return self

    @property
    def node(self) -> Node:
        return self.cluster.serving()[-1]

    def key(self, number: int) -> str:
        return f"{self.prefix}{number:07}"

    def keys(self, numbers: Iterable[int]) -> list[str]:
        return list(map(self.key, numbers))

    def put(self, number: int, value: object, **options: object) -> Json:
        return {"op": "put", "key": self.key(number), "value": json.dumps(value), **options}

    def write(self, *ops: Json) -> str:
        """Returns the last version."""
        for first in range(0, len(ops), ROWS_PER_FILL):
            body = {"then": ops[first : first + ROWS_PER_FILL]}
            version = self.node.succeed("POST", "/v1/txn", body)["version"]
        return version

    def fill(self, count: int = ROWS, **options: object) -> str:
        rows = ({"state": "paid" if n % 2 else "new", "n": n} for n in range(count))
        return self.write(*(self.put(row["n"], row, **options) for row in rows))

    def over(self, op: Json, matching: Json = NEW, **fields: object) -> Json:
        """The operation on the matching rows of the whole table."""
        return op | {"prefix": self.prefix, "matching": matching, **fields}

    def between(self, start: int, end: int, op: Json, matching: Json = NEW) -> Json:
        return op | {"start": self.key(start), "end": self.key(end), "matching": matching}

    def lacks(self, matching: Json = NEW) -> Json:
        return self.over({"exists": False}, matching)

    def send(self, body: Json, headers: dict[str, str] | None = None, **query: object) -> Response:
        return self.node.send("POST", target("/v1/txn", **query).rstrip("?"), body, headers)

    def holds(self, *comparisons: Json) -> bool:
        return ok(self.send({"compare": comparisons})).json()["succeeded"]

    def run(self, op: Json, **query: object) -> Json:
        """Returns the result of an operation that is alone in its transaction."""
        (result,) = ok(self.send({"then": [op]}, **query)).json()["results"]
        return result

    def entries(self, **query: object) -> list[Json]:
        page = self.node.get(target("/v1/scan", prefix=self.prefix, limit=10_000, **query))
        assert "next_cursor" not in page
        return page["entries"]

    def rows(self, **query: object) -> dict[str, Any]:
        return {each["key"]: json.loads(each["value"]) for each in self.entries(**query)}

    def count(self, matching: Json, **fields: object) -> int:
        body = {"prefix": self.prefix, "aggregates": [{"op": "count"}], **matching, **fields}
        return self.node.succeed("POST", "/v1/query", body)["rows"][0]["count"]

    def require_changed(self, before: Json, op: Json, numbers: Iterable[int]) -> None:
        """One of `WRITES` has changed exactly these rows, and the index knows it."""
        keys = self.keys(numbers)
        taken = {} if op["op"] == "delete" else {k: before[k] | {"state": "taken"} for k in keys}
        expected = {key: row for key, row in before.items() if key not in keys} | taken
        guarantee((rows := self.rows()) == expected, f"{rows} instead of {expected}")
        for state in ("new", "taken") if self.is_indexed else ():
            matching = where(STATE, "eq", state) | {"invalid": "null"}
            indexed = self.count(matching, index=f"{self.prefix[:-1]}-state")
            guarantee(indexed == self.count(matching, index="none"), "the index is wrong")

    @contextlib.contextmanager
    def unchanged(self) -> Iterator[None]:
        before = self.entries()
        yield
        guarantee(self.entries() == before, "a row was written")
