"""The clauses of `Client.query` in a request. Constants travel as text, so that none is rounded.

The node checks names and types. This file only refuses what would change its meaning on the way.
"""

from __future__ import annotations

import base64
import copy
import json
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from decimal import Decimal
from typing import Final, Literal, TypeVar

from ._json import LongFloat
from ._values import Data, Json, KeyRange, decode, to_flag

#: A column, a comparison, and any constant: `("likes", "gt", 5)` or `("city", "is_null")`.
Condition = Sequence[object]

_T = TypeVar("_T")
#: A watch refuses longer conditions.
MATCHING_BYTES_MAX: Final = 1024


@dataclass(frozen=True)
class Query:
    """What all pages and all runs of a query share."""

    fields: Json
    #: The parsers of the columns that become dates and times.
    readers: dict[str, Callable[[str], date]]

    @staticmethod
    def of(keys: KeyRange, clauses: Json, invalid: str, dates: bool, index: str | None) -> Query:
        """`clauses` is the result of `query_fields`."""
        chosen = {} if index is None else {"index": index}
        readers = _date_readers(clauses) if to_flag(dates, "dates") else {}
        return Query({**keys.fields, **clauses, "invalid": invalid, **chosen}, readers)

    def matching(self) -> Json:
        """The parameter that gives its conditions to a watch, unless it has none or too many."""
        lists = {name: items for name, items in self.fields.items() if name.startswith("where")}
        used = {each["column"] for conditions in lists.values() for each in conditions}
        lists["columns"] = [each for each in self.fields.get("columns", ()) if each["name"] in used]
        text = json.dumps(lists, separators=(",", ":"))
        return {"matching": text} if used and len(text) <= MATCHING_BYTES_MAX else {}

    @property
    def is_grouped(self) -> bool:
        return "group_by" in self.fields or "aggregates" in self.fields

    @property
    def is_sorted(self) -> bool:
        return "order_by" in self.fields


@dataclass(frozen=True)
class RowPage:
    """A part of a query's result. All its pages show one version, unless `at` is `"latest"`."""

    rows: list[Json]
    #: Continues the query, also in another process. It is None on the last page.
    cursor: str | None
    version: int
    #: The index that the nodes have used, or None for a scan.
    index: str | None
    #: The number of stored rows that they have read for this page.
    scanned: int


class Matching:
    """The rows of a range that meet conditions, which have the same form as in a query.

    It needs a prefix, or both `start` and `end`. Only `Compare` takes one without conditions, which
    stands for all keys of the range.
    """

    def __init__(
        self,
        prefix: Data | None = None,
        *,
        start: Data | None = None,
        end: Data | None = None,
        columns: Mapping[str, str] | None = None,
        where: Sequence[Condition] | None = None,
        where_any: Sequence[Condition] | None = None,
        invalid: Literal["error", "null"] = "error",
    ) -> None:
        self._keys = KeyRange.bounded(prefix, start, end)
        self._conditions: Json = {}
        if columns is not None or where is not None or where_any is not None:
            clauses = query_fields(columns or {}, None, where or (), where_any, (), (), ())
            self._conditions["matching"] = clauses | {"invalid": invalid}

    @property
    def start(self) -> bytes:
        """The first key of the range."""
        return self._keys.start

    @property
    def fields(self) -> Json:
        return self._keys.fields | self._conditions

    def _within(self, bounds: Json) -> Matching:
        """Returns the same conditions for the `next` of a result."""
        rest = copy.copy(self)
        rest._keys = KeyRange(decode(bounds, "start"), decode(bounds, "end"))
        return rest


def column_fields(columns: Mapping[str, str]) -> list[Json]:
    if not isinstance(columns, Mapping):
        raise TypeError('columns must be a dict such as {"likes": "int64"}.')
    return [
        {"name": name, "type": kind, "path": name if "." in name else None}
        for name, kind in columns.items()
    ]


def query_fields(
    columns: Mapping[str, str],
    select: Sequence[str] | None,
    where: Sequence[Condition],
    where_any: Sequence[Condition] | None,
    group_by: Sequence[str],
    aggregates: Sequence[str],
    order_by: Sequence[str],
) -> Json:
    lists: Json = {
        "columns": column_fields(columns),
        "where": [_condition(each) for each in listed(where, "where")],
        "group_by": listed(group_by, "group_by"),
        "aggregates": [_aggregate(each) for each in listed(aggregates, "aggregates")],
        "order_by": [_order(each, columns) for each in listed(order_by, "order_by")],
    }
    fields = {name: items for name, items in lists.items() if items}
    if select is not None:
        fields["select"] = listed(select, "select")
    # The node refuses an empty list, which must not select all rows.
    if where_any is not None:
        fields["where_any"] = [_condition(each) for each in listed(where_any, "where_any")]
    return fields


def index_condition(condition: Condition) -> Json:
    """The column of such a condition has its type, as in `("deleted_at:int64", "is_null")`."""
    fields = _condition(condition)
    name, colon, kind = str(fields.pop("column")).rpartition(":")
    if not colon:
        raise ValueError('The column of a condition needs its type, as in "status:text".')
    return column_fields({name: kind})[0] | fields


def _date_readers(clauses: Json) -> dict[str, Callable[[str], date]]:
    """Returns the parser of each date and time that a row of this query may have."""
    parsers: dict[str, Callable[[str], date]] = {
        "date": date.fromisoformat,
        "timestamp": _read_time,
        "timestamp_ntz": _read_time,
    }
    columns = clauses.get("columns", ())
    readers = {each["name"]: parsers[each["type"]] for each in columns if each["type"] in parsers}
    return readers | {
        f"{each['op']}_{each['column']}": readers[each["column"]]
        for each in clauses.get("aggregates", ())
        if each["op"] in ("min", "max") and each["column"] in readers
    }


def _read_time(text: str) -> datetime:
    # Python 3.10 reads no Z, and only three or six digits after the second.
    padded = re.sub(r"\.\d+", lambda fraction: fraction[0].ljust(7, "0"), text)
    return datetime.fromisoformat(padded.replace("Z", "+00:00"))


def listed(items: Sequence[_T], name: str) -> list[_T]:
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
        case Decimal() | LongFloat():
            return str(constant)
        case int() | float():
            return json.dumps(constant)
        case date():
            return constant.isoformat()
        case bytes():
            return base64.b64encode(constant).decode()
    raise TypeError(
        f"A column cannot be compared with {type(constant).__name__}. Give text, or use is_null."
    )
