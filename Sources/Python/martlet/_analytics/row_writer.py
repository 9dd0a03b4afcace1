"""Writes rows as JSON objects under the keys that SQL tables use, in batches."""

# mypy: disable-error-code="import-not-found, import-untyped"
from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Sequence
from datetime import timedelta
from typing import Any, Final

import pyarrow as pa

from .._client import Client
from .._errors import Conflict, TypeMismatch
from .._operations import Put
from .._values import Json
from .columns import (
    EPOCH,
    MICROSECOND,
    MISMATCHES,
    NOT_FINITE,
    Column,
    parse_json,
    to_json,
    write_json,
)
from .descriptions import describe, prefix_of
from .spark_json import encoder

#: A transaction of up to 1,000 keys and 1 MiB is one log entry. A batch stays below both.
BATCH_ROWS_MAX: Final = 900
BATCH_BYTES_MAX: Final = 512 << 10

_KEY_TYPES: Final = ("int64", "text", "bool", "date", "timestamp", "timestamp_ntz")
_ESCAPED: Final = re.compile(r"[^A-Za-z0-9\-._@:\x80-\U0010ffff]")


class RowWriter:
    """It is made and checked once, and then sent to all processes that write."""

    def __init__(
        self,
        client: Client,
        table: str,
        schema: pa.Schema,
        key: Sequence[str],
        separator: str = "/",
        as_json: Collection[str] = (),
    ) -> None:
        """The strings of the columns in `as_json` are JSON text."""
        self._client = client
        self._prefix = prefix_of(table, separator)
        self._schema = schema
        description = describe(client, self._prefix)
        self._unchanged = description.unchanged
        self._is_sql = description.document is not None
        self._columns = [
            Column(field.name, "json" if field.name in as_json else _type_of(field))
            for field in schema
        ]
        self._as_json = as_json
        self._key = self._required = list(key)
        if len(set(schema.names)) != len(schema.names):
            raise ValueError("Two columns have the same name. Rename one of them.")
        if description.document is not None:
            self._adopt(description.document)
        types = {column.name: column.type for column in self._columns}
        if not self._key or any(types.get(name) not in _KEY_TYPES for name in self._key):
            raise ValueError(
                "The rows need a key, so that a repeated task writes the same keys. Name columns "
                f"of the types {', '.join(_KEY_TYPES)} in the option key, or as the primary key."
            )

    def _adopt(self, description: Json) -> None:
        # A foreign key that is only a name is not enforced.
        has_parents = any(isinstance(key, dict) for key in description.get("foreign_keys", []))
        if description["indexes"] or description["checks"] or has_parents:
            raise ValueError(
                f"{self._prefix[:-1]!r} has foreign keys, indexes or checks, which only SQL "
                "maintains. Write to a table without them, and add them afterwards."
            )
        if self._key and self._key != description["key"]:
            raise ValueError(f"The table's key is {description['key']}. Remove the option key.")
        described = {column["name"]: column for column in description["columns"]}
        if sorted(described) != sorted(column.name for column in self._columns):
            raise ValueError(f"Select exactly the table's columns: {', '.join(described)}.")
        self._columns = [Column(name, column["type"]) for name, column in described.items()]
        self._key = description["key"]
        self._required = self._key + [name for name, each in described.items() if each["not_null"]]

    def write(self, batches: Iterable[pa.RecordBatch]) -> None:
        conversions = {each: (self._encoder(each), each.conversion()) for each in self._columns}
        puts: list[Put] = []
        size = 0
        for batch in batches:
            for row in batch.to_pylist():
                key, value = self._encode(row, conversions)
                size += len(key) + len(value)
                if puts and (len(puts) == BATCH_ROWS_MAX or size > BATCH_BYTES_MAX):
                    self._commit(puts)
                    puts, size = [], len(key) + len(value)
                puts.append(Put(key, value))
        if puts:
            self._commit(puts)

    def _encoder(self, column: Column) -> Callable[[Any], object]:
        # SQL stores every time with a zone.
        is_sql_time = self._is_sql and column.type == "timestamp"
        return to_json if is_sql_time else encoder(self._schema.field(column.name).type)

    def _encode(self, row: Json, conversions: dict[Column, Any]) -> tuple[bytes, bytes]:
        members, segments = {}, {}
        for column, (encode, convert) in conversions.items():
            value = encode(row[column.name])
            if value is None:
                if column.name in self._required:
                    raise self._mismatch(row, f"NULL in {column.name!r}")
                continue
            try:
                is_json = self._is_sql or column.name in self._as_json
                if is_json and column.type == "json" and type(value) is str:
                    # A `decimal` column has these words without quotes.
                    is_word = column.name in self._as_json and value in NOT_FINITE
                    value = value if is_word else parse_json(value)
                converted = convert(value)
            except MISMATCHES:
                raise self._mismatch(row, f"no {column.type} in {column.name!r}") from None
            members[column.name] = value
            if column.name in self._key:
                segments[column.name] = segment(column.type, converted)
        key = self._prefix + "/".join(segments[name] for name in self._key)
        return key.encode(), write_json(members).encode()

    def _mismatch(self, row: Json, fact: str) -> TypeMismatch:
        key = ", ".join(f"{name}={row[name]!r}" for name in self._key)
        return TypeMismatch(f"The row with {key} has {fact}. Correct it, or filter it out.")

    def _commit(self, puts: list[Put]) -> None:
        # History without the condition: (1) a job begins; (2) SQL adds an index and fills it;
        # (3) the job writes further rows, which the index lacks.
        if not self._client.txn(self._unchanged, puts):
            raise Conflict(
                f"The table {self._prefix[:-1]!r} was created, changed or dropped during the "
                "write. Earlier batches are written. Run the write again."
            )


def segment(kind: str, value: Any) -> str:
    """Returns the part of a key for a converted value. Integers and times keep their order."""
    if kind == "int64":
        return f"{value:019}" if value >= 0 else f"-{2**63 + value:019}"
    if kind == "bool":
        return "true" if value else "false"
    if kind == "date":
        return (EPOCH.date() + timedelta(value)).isoformat()
    if kind in ("timestamp", "timestamp_ntz"):
        moment = EPOCH.replace(tzinfo=None) + MICROSECOND * int(value)
        return moment.isoformat(timespec="microseconds") + "Z"
    return _ESCAPED.sub(lambda match: f"~{ord(match[0]):02X}", value)


def _type_of(field: pa.Field) -> str:
    if pa.types.is_decimal(field.type):
        return f"decimal({field.type.precision},{field.type.scale})"
    kinds = {
        "int64": pa.types.is_integer,
        "float64": pa.types.is_floating,
        "text": lambda kind: kind in (pa.string(), pa.large_string(), pa.null()),
        "bool": pa.types.is_boolean,
        "date": pa.types.is_date,
        "timestamp_ntz": lambda kind: pa.types.is_timestamp(kind) and kind.tz is None,
        "timestamp": pa.types.is_timestamp,
        "bytes": lambda kind: kind in (pa.binary(), pa.large_binary()),
        "json": pa.types.is_nested,
    }
    for name, matches in kinds.items():
        if matches(field.type):
            return name
    raise ValueError(f"The column {field.name!r} is {field.type}. Cast it to a string.")
