"""What an engine asks for, and the interface of what answers it."""

# mypy: disable-error-code="import-not-found, import-untyped"
from __future__ import annotations

import dataclasses
import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final, Protocol

import pyarrow as pa

from .._values import KEY_BYTES_MAX, KeyRange
from .columns import Column
from .conditions import Condition

#: The columns that every table can have beside the members of its values.
KEY: Final = "_key"
VERSION: Final = "_version"
#: What a node accepts in one query: conditions, constants, and bytes of constants.
CONDITIONS_MAX: Final = 64
CONSTANTS_MAX: Final = 10_000
CONSTANT_BYTES_MAX: Final = 1 << 20
#: A name with more parts can only be a top-level member.
PATH_PARTS_MAX: Final = 16
#: The most queries into which a list of keys is divided.
PARTS_MAX: Final = 100

_ARROW_TYPES: Final = {
    "int64": pa.int64(),
    "float64": pa.float64(),
    "decimal": pa.string(),
    "text": pa.string(),
    "text_lower": pa.string(),
    "bool": pa.bool_(),
    "date": pa.date32(),
    "timestamp": pa.timestamp("us", "UTC"),
    "timestamp_ntz": pa.timestamp("us"),
    "bytes": pa.binary(),
    "json": pa.string(),
}


@dataclass(frozen=True)
class Query:
    """The rows of a range at one version for which all conditions are true."""

    #: The range always has an end.
    keys: KeyRange
    version: int
    columns: tuple[Column, ...]
    where: tuple[Condition, ...] = ()
    #: Whether a value of another type is NULL, instead of an error.
    is_invalid_null: bool = False

    @property
    def schema(self) -> pa.Schema:
        return pa.schema([(column.name, arrow_type(column)) for column in self.columns])

    def hinted(self, conditions: Iterable[Condition]) -> Query:
        """Adds the conditions that a node has room for. The engine's own filter has them all."""
        query = self
        for condition in conditions:
            if condition.column.is_text and condition.values() != list(condition.constants):
                # A node would lower the constant of `name != 'Ada'`, and drop the rows with "ada".
                continue
            where = (*query.where, condition)
            sizes = [len(text.encode()) for each in where for text in each.constants]
            is_small = len(sizes) <= CONSTANTS_MAX and sum(sizes) <= CONSTANT_BYTES_MAX
            if is_small and len(where) <= CONDITIONS_MAX:
                query = query.restricted((condition,))
        return query

    def restricted(self, conditions: tuple[Condition, ...]) -> Query:
        """Adds conditions. Those on `_key` also narrow the range."""
        start, end = self.keys.start, self.keys.end
        for condition in conditions:
            if condition.column.name != KEY or len(condition.constants) != 1:
                continue
            (key,), op = _keys(condition), condition.op
            if len(key) >= KEY_BYTES_MAX:
                continue
            if op in ("eq", "in", "gt", "ge", "prefix"):
                start = max(start, key)
            if op in ("eq", "in", "lt", "le"):
                end = min(end, key + b"\0")
            if op == "prefix":
                end = min(end, KeyRange.of(key).end or end)
        keys = KeyRange(start, max(start, end))
        return dataclasses.replace(self, keys=keys, where=self.where + conditions)

    def parts(self) -> list[Query]:
        """Returns queries with the same rows in the same order. A node reads its whole range, so
        each key of a list gets its own query, or each group of neighbours of a long list."""
        lists = (each for each in self.where if (each.column.name, each.op) == (KEY, "in"))
        if (listed := next(lists, None)) is None:
            return [self]
        texts = dict(zip(_keys(listed), listed.constants, strict=True))
        keys = sorted(key for key in texts if key in self.keys and len(key) <= KEY_BYTES_MAX)
        others = tuple(each for each in self.where if each is not listed)
        size = max(1, math.ceil(len(keys) / PARTS_MAX))
        return [
            dataclasses.replace(
                self,
                keys=KeyRange(group[0]).through(group[-1], reverse=False),
                where=(Condition(listed.column, "in", tuple(texts[key] for key in group)), *others),
            )
            for group in (keys[first : first + size] for first in range(0, len(keys), size))
        ]


class Source(Protocol):
    """Evaluates queries. It can be pickled, and used by several threads."""

    def ranges(self, query: Query, count: int) -> list[KeyRange]:
        """Divides the query's range without gaps into about `count` parts of similar size."""

    def batches(self, query: Query) -> Iterator[pa.RecordBatch]:
        """Yields the rows in the order of their keys, in batches of bounded size."""


def _keys(condition: Condition) -> list[bytes]:
    return [value.encode() if isinstance(value, str) else value for value in condition.values()]


def arrow_type(column: Column) -> pa.DataType:
    digits = column.digits
    return pa.decimal128(*digits) if digits else _ARROW_TYPES[column.type]
