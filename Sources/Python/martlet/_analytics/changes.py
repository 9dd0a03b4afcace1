"""The changes of a table between two versions, as rows. Reading them again gives the same rows."""

# mypy: disable-error-code="import-not-found, import-untyped"
from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import pyarrow as pa

from .._client import Client
from .._values import Entry, Json, decode
from .query import Query
from .values import arrays_of

#: The last column of a change: `put`, `delete` or `expire`.
CHANGE: Final = pa.field("_change", pa.string())


def newest_change(client: Client, query: Query, since: int) -> tuple[int, bool]:
    """Returns the current version, and whether the table may have changed after `since`."""
    now = client.version()
    page = _page(client, query, since, keys_only="true")
    reached = int(page["version"])
    return max(now, reached), bool(page["commits"]) or reached < now


def changes(client: Client, query: Query, since: int) -> Iterator[pa.RecordBatch]:
    """Yields the changes after `since` and up to the query's version, in their order."""
    while since < query.version:
        page = _page(client, query, since)
        since = int(page["version"])
        found = [
            (change, int(commit["version"]))
            for commit in page["commits"]
            if int(commit["version"]) <= query.version
            for change in commit["changes"]
        ]
        if found:
            arrays = arrays_of(query, [_entry(change, version) for change, version in found])
            kinds = pa.array([change["kind"] for change, _ in found], CHANGE.type)
            yield pa.record_batch([*arrays, kinds], schema=query.schema.append(CHANGE))


def as_puts(batch: pa.RecordBatch) -> pa.RecordBatch:
    """Returns the rows of a snapshot as changes."""
    return batch.append_column(CHANGE, pa.repeat("put", batch.num_rows))


def _page(client: Client, query: Query, since: int, **options: str) -> Json:
    asked = {**query.keys.fields, "since": since, "wait_seconds": 0, **options}
    return client._get("/v1/changes", asked)


def _entry(change: Json, version: int) -> Entry:
    value = decode(change, "value") if change["kind"] == "put" else b"{}"
    return Entry(decode(change, "key"), value, version)
