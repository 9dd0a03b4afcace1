"""The conditions of a query. Their constants are text, so that no client or engine rounds them."""

from __future__ import annotations

import decimal
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from .columns import MISMATCHES, NOT_FINITE, Column, Number, parse_json, to_json, write_json

#: `"quantity.lt.25"`, or a list of such texts and of tuples such as `("channel", "eq", name)`.
Where = str | Iterable[str | Sequence[object]]

_COMPARISONS: Final = ("eq", "ne", "lt", "le", "gt", "ge", "prefix")
_NULL_TESTS: Final = ("is_null", "not_null")
_OPS: Final = (*_COMPARISONS, "in", *_NULL_TESTS)
#: They are read as text of no useful order.
UNORDERED_TYPES: Final = ("decimal", "json")


@dataclass(frozen=True)
class Condition:
    column: Column
    op: str
    constants: tuple[str, ...] = ()

    @staticmethod
    def of(column: Column, op: str, *arguments: object) -> Condition:
        """Checks a condition. `in` takes one list, and the tests for NULL take nothing."""
        if op not in _OPS:
            raise ValueError(f"{op!r} is no comparison. Use one of {', '.join(_OPS)}.")
        if len(arguments) != (0 if op in _NULL_TESTS else 1):
            raise ValueError(f"{op} needs {'no' if op in _NULL_TESTS else 'one'} constant.")
        if arguments and column.type in UNORDERED_TYPES:
            raise ValueError(f"where cannot compare {column.type}. Filter it in the engine.")
        if op == "prefix" and not (column.is_text or column.type == "bytes"):
            raise ValueError(f"prefix needs text or bytes, and {column.name!r} is {column.type}.")
        if op == "in":
            if not isinstance(arguments[0], (list, tuple, set, frozenset)):
                raise ValueError('in needs a list: write where=[("column", "in", [1, 2])].')
            arguments = tuple(arguments[0])
        condition = Condition(column, op, tuple(_as_text(column, each) for each in arguments))
        condition.values()
        return condition

    @property
    def parts(self) -> list[object]:
        """The form that `parse` accepts, which JSON can carry."""
        rest = [list(self.constants)] if self.op == "in" else self.constants
        return [self.column.name, self.op, *rest]

    def values(self) -> list[Any]:
        """Returns the constants, comparable with the converted values of the column."""
        return [_value(self.column, text) for text in self.constants]


def find(columns: Mapping[str, Column], name: object) -> Column:
    if not isinstance(name, str) or name not in columns:
        raise ValueError(f"There is no column {name!r}. Use one of {', '.join(columns)}.")
    return columns[name]


def parse(where: Where, columns: Mapping[str, Column]) -> tuple[Condition, ...]:
    conditions = []
    for item in [where] if isinstance(where, str) else where:
        parts = _split(item, columns) if isinstance(item, str) else item
        if len(parts) < 2:
            raise ValueError(
                f'{item!r} is no condition. Write "column.eq.5", or [("column", "eq", 5)].'
            )
        conditions.append(Condition.of(find(columns, parts[0]), str(parts[1]), *parts[2:]))
    return tuple(conditions)


def _split(text: str, columns: Mapping[str, Column]) -> list[str]:
    """Both a column and a constant may have dots, and `bytes.in` may be a column."""
    words = text.split(".")
    ends = [end for end in range(1, len(words)) if words[end] in _OPS]
    end = min(ends, key=lambda each: ".".join(words[:each]) not in columns, default=1)
    return [".".join(words[:end]), *text.split(".", end + 1)[end:]]


def _as_text(column: Column, constant: object) -> str:
    if isinstance(constant, str):
        return constant
    if column.type == "float64" and isinstance(constant, float):
        return str(to_json(float(constant)))
    if column.type == "timestamp_ntz" and isinstance(constant, datetime):
        return constant.isoformat()
    is_number = isinstance(constant, (int, decimal.Decimal))
    is_wrong = column.is_text or is_number != _is_literal(column)
    if constant is None or isinstance(constant, float) or is_wrong:
        raise TypeError(
            f"{column.name!r} is {column.type}, and cannot be compared with {constant!r}. "
            "Give the constant as text, or use is_null for NULL."
        )
    stored = to_json(constant)
    return str(stored) if isinstance(stored, str) else write_json(stored)


def _is_literal(column: Column) -> bool:
    """Whether JSON writes the values of the column without quotes."""
    return column.type in ("int64", "float64", "bool") or column.digits is not None


def _value(column: Column, text: str) -> Any:
    try:
        value = parse_json(text) if _is_literal(column) and text not in NOT_FINITE else text
        # A bound need not fit into the column: amount < 0.005 has a meaning for whole cents too.
        if type(value) is Number and column.type not in ("bool", "float64"):
            return decimal.Decimal(value, decimal.Context(traps=[decimal.InvalidOperation]))
        return column.conversion()(value)
    except MISMATCHES:
        raise ValueError(
            f"{text!r} is no {column.type}, as {column.name!r} is. Correct the condition."
        ) from None
