"""What the prose of openapi.yaml demands of comparisons of ranges and of writes by a condition."""

from typing import Any

from json_rules import judge_patch
from operation_fields import BOUNDS, KEY_BYTES, KV, ROW_FILTER, ROW_WRITES, TXN, plain
from twins import Wrong, decoded


def names_rows(raw: dict[str, Any]) -> bool:
    return any(plain(name) in (*BOUNDS, "matching") for name in raw)


def is_alone(body: dict[str, Any]) -> bool:
    return len(body.get("then", [])) == 1 and not body.get("compare") and not body.get("otherwise")


def judge_rows(raw: dict[str, Any], allowed: set[str]) -> None:
    if set(map(plain, raw)) - allowed:
        raise Wrong("bounds go without a key, and without the options of one")
    fields = decoded(raw)
    bounds = {name: fields[name] for name in BOUNDS if name in fields}
    if not any(bounds.values()) or max(map(len, bounds.values())) > KEY_BYTES:
        raise Wrong("a bound that is not empty, and limited in bytes")
    if "prefix" in bounds and len(bounds) > 1:
        raise Wrong("a prefix, or start and end")
    if bounds.get("end") and bounds.get("start", b"") > bounds["end"]:
        raise Wrong("the start lies before the end")
    if raw.get("matching", ROW_FILTER) != ROW_FILTER:
        raise Wrong("the names, types and constants of the conditions go together")


def judge_range_comparison(space: object, raw: dict[str, Any]) -> None:
    if space is not TXN:
        raise Wrong("only /v1/txn compares ranges")
    judge_rows(raw, {*BOUNDS, "matching", "exists"})
    if raw.get("exists") is not False:
        raise Wrong("a range is compared only with exists false")


def judge_row_write(raw: dict[str, Any], is_first: bool, may_have_limit: bool) -> None:
    judge_rows(raw, ROW_WRITES[raw["op"]] | {"op"})
    if "matching" not in raw:
        raise Wrong("a write of a range needs a condition")
    if raw["op"] != "delete":
        judge_patch(raw["op"], raw.get("value_json"))
    if "limit" in raw and not may_have_limit:
        raise Wrong("a write with a limit is alone in its transaction")
    if "limit" not in raw and raw.keys() & {"return_entry", "return_previous"}:
        raise Wrong("only a write with a limit returns its entries")
    if not is_first:
        raise Wrong("an earlier operation may have written into the range")


def is_row_write(space: object, raw: dict[str, Any]) -> bool:
    return (space is TXN or space is KV) and raw["op"] in ROW_WRITES and names_rows(raw)


def judge_row_writes(space: object, names: list[str], body: dict[str, Any]) -> list[dict[str, Any]]:
    """Returns the other operations of the lists. In a batch, each is a transaction of its own."""
    is_batch = space is KV
    others = []
    for name in names:
        for index, raw in enumerate(body.get(name, [])):
            if is_row_write(space, raw):
                judge_row_write(raw, is_batch or index == 0, is_batch or is_alone(body))
            else:
                others.append(raw)
    return others
