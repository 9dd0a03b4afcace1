"""The clauses of `Client.query` in a request. Constants travel as text, so that none is rounded.

The node checks names and types. This file only refuses what would change its meaning on the way.
"""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Callable, Mapping, Sequence
from datetime import date, datetime
from decimal import Decimal
from typing import TypeVar

from ._values import Json

#: A column, a comparison, and any constant: `("likes", "gt", 5)` or `("city", "is_null")`.
Condition = Sequence[object]

_T = TypeVar("_T")


def query_fields(
    columns: Mapping[str, str],
    select: Sequence[str] | None,
    where: Sequence[Condition],
    where_any: Sequence[Condition] | None,
    group_by: Sequence[str],
    aggregates: Sequence[str],
    order_by: Sequence[str],
) -> Json:
    if not isinstance(columns, Mapping):
        raise TypeError('columns must be a dict such as {"likes": "int64"}.')
    lists: Json = {
        "columns": [
            {"name": name, "type": kind, "path": name if "." in name else None}
            for name, kind in columns.items()
        ],
        "where": [_condition(each) for each in _listed(where, "where")],
        "group_by": _listed(group_by, "group_by"),
        "aggregates": [_aggregate(each) for each in _listed(aggregates, "aggregates")],
        "order_by": [_order(each, columns) for each in _listed(order_by, "order_by")],
    }
    fields = {name: items for name, items in lists.items() if items}
    if select is not None:
        fields["select"] = _listed(select, "select")
    # The node refuses an empty list, which must not select all rows.
    if where_any is not None:
        fields["where_any"] = [_condition(each) for each in _listed(where_any, "where_any")]
    return fields


def date_readers(
    columns: Mapping[str, str], aggregates: Sequence[str]
) -> dict[str, Callable[[str], date]]:
    """Returns the parser of each date and time that a row of this query may have."""
    parsers: dict[str, Callable[[str], date]] = {
        "date": date.fromisoformat,
        "timestamp": _read_time,
        "timestamp_ntz": _read_time,
    }
    readers = {name: parsers[kind] for name, kind in columns.items() if kind in parsers}
    return readers | {
        f"{op}_{column}": readers[column]
        for op, _, column in (text.partition(".") for text in aggregates)
        if op in ("min", "max") and column in readers
    }


def _read_time(text: str) -> datetime:
    # Python 3.10 reads no Z, and only three or six digits after the second.
    padded = re.sub(r"\.\d+", lambda fraction: fraction[0].ljust(7, "0"), text)
    return datetime.fromisoformat(padded.replace("Z", "+00:00"))


def _listed(items: Sequence[_T], name: str) -> list[_T]:
    if isinstance(items, str):
        raise TypeError(f"{name} must be a list, even with one element.")
    return list(items)


def _aggregate(text: str) -> Json:
    op, dot, column = text.partition(".")
    return {"op": op, "column": column if dot else None}


def _order(text: str, columns: Mapping[str, str]) -> Json:
    column = text if text in columns else re.sub(r"\.(asc|desc)\Z", "", text)
    return {"column": column, "descending": text == f"{column}.desc"}


def _condition(condition: Condition) -> Json:
    match condition:
        case (column, op):
            return {"column": column, "op": op}
        case (column, "in", list() | tuple() | set() | frozenset() as constants):
            return {"column": column, "op": "in", "values": [_text(each) for each in constants]}
        case (column, op, constant):
            return {"column": column, "op": op, "value": _text(constant)}
    raise TypeError('Give conditions as a list of tuples, such as [("likes", "gt", 5)].')


def _text(constant: object) -> str:
    match constant:
        case str():
            return constant
        case int() | float():
            return json.dumps(constant)
        case Decimal():
            return str(constant)
        case date():
            return constant.isoformat()
        case bytes():
            return base64.b64encode(constant).decode()
    raise TypeError(
        f"A column cannot be compared with {type(constant).__name__}. Give text, or use is_null."
    )
