"""Converts values of Arrow to the JSON that Spark's `to_json` gives for them in UTC.

Spark cuts a time off after its milliseconds. A time that has microseconds keeps them here.
"""

# mypy: disable-error-code="import-not-found, import-untyped"
from __future__ import annotations

from collections.abc import Callable
from datetime import datetime, timezone
from typing import Any

import pyarrow as pa

from .columns import parse_json, to_json, write_json


def encoder(kind: pa.DataType) -> Callable[[Any], object]:
    """Returns the function from a value of `to_pylist` to a value for `write_json`."""
    encode = _encoder(kind)
    return lambda value: None if value is None else encode(value)


def _encoder(kind: pa.DataType) -> Callable[[Any], object]:
    if pa.types.is_struct(kind):
        if any(b"variant" in (field.metadata or {}) for field in kind):
            return _variant
        fields = {field.name: encoder(field.type) for field in kind}
        return lambda row: {name: fields[name](row[name]) for name in row if row[name] is not None}
    if pa.types.is_map(kind):
        key, item = encoder(kind.key_type), encoder(kind.item_type)
        return lambda pairs: {_name(key(name)): item(value) for name, value in pairs}
    if pa.types.is_list(kind) or pa.types.is_large_list(kind):
        element = encoder(kind.value_type)
        return lambda values: [element(value) for value in values]
    if pa.types.is_float32(kind):
        # As a double, 0.1 would be written as 0.10000000149011612.
        return lambda value: to_json(float(pa.scalar(value, kind).cast(pa.string()).as_py()))
    return _time if pa.types.is_timestamp(kind) else to_json


def _name(key: object) -> str:
    return str(key) if isinstance(key, str) else write_json(key)


def _time(value: datetime) -> str:
    if value.tzinfo:
        return _time(value.astimezone(timezone.utc).replace(tzinfo=None)) + "Z"
    return value.isoformat(timespec="microseconds" if value.microsecond % 1000 else "milliseconds")


def _variant(parts: dict[str, bytes]) -> object:
    from pyspark.sql.types import VariantVal

    return parse_json(VariantVal(parts["value"], parts["metadata"]).toJson())
