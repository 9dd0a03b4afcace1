"""A `Source` that reads whole values with `/v1/scan`, and converts and filters them itself."""

# mypy: disable-error-code="import-not-found, import-untyped"
from __future__ import annotations

import base64
import itertools
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

import pyarrow as pa

from .._client import Client
from .._values import Json, KeyRange, decode
from .columns import MISMATCHES, Column, Number, mismatch, parse_json
from .query import KEY, VERSION, Query, arrow_type
from .ranges import divide

#: The most entries that a node puts on a page. A page also ends at 4 MiB.
PAGE_ENTRIES_MAX: Final = 10_000


@dataclass(frozen=True)
class ScanSource:
    client: Client

    def ranges(self, query: Query, count: int) -> list[KeyRange]:
        return divide(self.client, query.keys, query.version, count)

    def batches(self, query: Query) -> Iterator[pa.RecordBatch]:
        scan = {**query.keys.fields, "at": query.version}
        for entries in self.client._pages(scan, PAGE_ENTRIES_MAX):
            batch = _batch(query, entries)
            if batch.num_rows:
                yield batch


def _batch(query: Query, entries: list[Json]) -> pa.RecordBatch:
    rows = [_row(entry, query) for entry in entries]
    for condition in query.where:
        kept = list(map(condition.test(), _values(condition.column, entries, rows, query)))
        entries, rows = (list(itertools.compress(each, kept)) for each in (entries, rows))
    if not query.columns:
        return pa.record_batch({"rows": pa.nulls(len(rows))}).select([])
    arrays = [
        pa.array(_values(column, entries, rows, query), arrow_type(column))
        for column in query.columns
    ]
    return pa.record_batch(arrays, schema=query.schema)


def _row(entry: Json, query: Query) -> Json:
    try:
        # A value that is not UTF-8 is in another field.
        row = parse_json(entry.get("value", ""))
    except MISMATCHES:
        row = None
    if type(row) is dict:
        return row
    if query.is_invalid_null:
        return {}
    raise mismatch(decode(entry, "key"), "has a value that is no JSON object")


def _values(column: Column, entries: list[Json], rows: list[Json], query: Query) -> list[Any]:
    stored: list[object]
    if column.name == VERSION:
        stored = [Number(entry["version"]) for entry in entries]
    elif column.name == KEY and column.type == "bytes":
        stored = [base64.b64encode(decode(entry, "key")).decode() for entry in entries]
    elif column.name == KEY:
        stored = [decode(entry, "key").decode(errors="surrogateescape") for entry in entries]
    else:
        stored = [row.get(column.name) for row in rows]
    convert = column.conversion()
    values: list[Any] = []
    for value in stored:
        try:
            values.append(None if value is None else convert(value))
        except MISMATCHES:
            if not query.is_invalid_null:
                raise column.mismatch(decode(entries[len(values)], "key"), value) from None
            values.append(None)
    return values
