"""Converts stored values to rows as a node does, for changes, which `/v1/query` cannot read."""

# mypy: disable-error-code="import-not-found, import-untyped"
from __future__ import annotations

import base64
from collections.abc import Sequence
from typing import Any

import pyarrow as pa

from .._values import Entry, Json
from .columns import MISMATCHES, Column, Number, mismatch, parse_json
from .query import KEY, VERSION, Query, arrow_type


def arrays_of(query: Query, entries: Sequence[Entry]) -> list[pa.Array]:
    """Returns the columns of a query. Its range and its conditions are not applied."""
    rows = [_row(entry, query) for entry in entries]
    return [
        pa.array(_values(column, entries, rows, query), arrow_type(column))
        for column in query.columns
    ]


def _row(entry: Entry, query: Query) -> Json:
    try:
        row = parse_json(entry.text)
    except MISMATCHES:
        row = None
    if type(row) is dict:
        return row
    if query.is_invalid_null or all(column.name in (KEY, VERSION) for column in query.columns):
        return {}
    raise mismatch(entry.key, "has a value that is no JSON object")


def _follow(parts: list[str], row: Json) -> object:
    """A name may have dots too. Among equal paths, the one with the longest last name counts."""
    # `found[n]` is the value that the first n parts of the path lead to.
    found: dict[int, object] = {0: row}
    for start in range(len(parts)):
        parent = found.get(start)
        if isinstance(parent, list):
            parent = {str(index): item for index, item in enumerate(parent)}
        for end in range(start + 1, len(parts) + 1):
            if isinstance(parent, dict) and (name := ".".join(parts[start:end])) in parent:
                found.setdefault(end, parent[name])
    return found.get(len(parts))


def _values(column: Column, entries: Sequence[Entry], rows: list[Json], query: Query) -> list[Any]:
    stored: list[object]
    if column.name == VERSION:
        stored = [Number(entry.version) for entry in entries]
    elif column.name == KEY and column.type == "bytes":
        stored = [base64.b64encode(entry.key).decode() for entry in entries]
    elif column.name == KEY:
        stored = [entry.key.decode(errors="surrogateescape") for entry in entries]
    elif column.is_path:
        stored = [_follow(column.name.split("."), row) for row in rows]
    else:
        stored = [row.get(column.name) for row in rows]
    convert = column.conversion()
    values: list[Any] = []
    for entry, value in zip(entries, stored, strict=True):
        try:
            values.append(None if value is None else convert(value))
        except MISMATCHES:
            if not query.is_invalid_null:
                raise column.mismatch(entry.key, value) from None
            values.append(None)
    return values
