"""Finds the simple conditions in a filter of pyarrow, from its Substrait form (Protocol Buffers).

The conditions only save work, because the whole filter is applied afterwards. Each must follow
from the filter, so every part that is not understood completely is left out.
"""

# mypy: disable-error-code="import-not-found, import-untyped"
from __future__ import annotations

import itertools
import re
from collections.abc import Iterator
from datetime import timedelta
from decimal import Decimal
from typing import Any, Final

import pyarrow as pa
import pyarrow.compute as pc

from .columns import EPOCH, Column
from .conditions import Condition
from .query import Query

#: The time of `to_substrait` doubles with each level of a filter, and is 20 ms at this one.
DEPTH_MAX: Final = 12

_OPS: Final = {
    "equal": "eq",
    "not_equal": "ne",
    "lt": "lt",
    "lte": "le",
    "gt": "gt",
    "gte": "ge",
    "is_null": "is_null",
    "is_not_null": "not_null",
}
# The numbers of the fields in Substrait's messages.
_EXTENSIONS, _REFERRED_EXPRESSION, _EXPRESSION = 2, 3, 1
_FUNCTION_EXTENSION, _ANCHOR, _NAME = 3, 2, 3
_LITERAL, _SELECTION, _CALL, _IF_THEN, _ONE_OF = 1, 2, 3, 6, 8
_CLAUSES, _ELSE, _THEN, _NULL = 1, 2, 2, 29
_SUBJECT, _OPTIONS = 1, 2
_FUNCTION, _ARGUMENTS, _VALUE = 1, 4, 3
_DIRECT_REFERENCE, _STRUCT_FIELD, _FIELD, _CHILD = 1, 2, 1, 2
_BOOLEAN, _I64, _STRING, _BINARY, _DATE, _DECIMAL = 1, 7, 12, 13, 16, 24
_DECIMAL_VALUE, _DECIMAL_SCALE = 1, 3


class _Message:
    """A decoded message. A missing field has its default value."""

    def __init__(self, data: bytes) -> None:
        self.fields: dict[int, list[Any]] = {}
        stream = iter(data)
        while tag := _varint(stream):
            kind, value = tag & 7, None
            if kind == 0:
                value = _varint(stream)
            size = _varint(stream) if kind == 2 else {0: 0, 1: 8, 5: 4}[kind]
            content = bytes(next(stream) for _ in range(size))
            self.fields.setdefault(tag >> 3, []).append(content if value is None else value)

    def number(self, field: int) -> int:
        unsigned: int = self.fields.get(field, [0])[-1]
        return unsigned - (1 << 64) if unsigned >> 63 else unsigned

    def data(self, field: int) -> bytes:
        return bytes(self.fields.get(field, [b""])[-1])

    def at(self, *path: int) -> _Message:
        return _Message(self.data(path[0])).at(*path[1:]) if path else self

    def all(self, field: int) -> list[_Message]:
        return [_Message(data) for data in self.fields.get(field, [])]


def _varint(stream: Iterator[int]) -> int:
    number = 0
    for place, byte in enumerate(stream):
        number |= (byte & 0x7F) << (7 * place)
        if byte < 0x80:
            break
    return number


def conditions_of(expression: pc.Expression, query: Query) -> tuple[Condition, ...]:
    if _depth(expression) > DEPTH_MAX:
        return ()
    try:
        root = _Message(bytes(expression.to_substrait(query.schema)))
    except (pa.ArrowNotImplementedError, pa.ArrowInvalid):
        # Substrait has no form for some of Arrow's functions.
        return ()
    functions = (extension.at(_FUNCTION_EXTENSION) for extension in root.all(_EXTENSIONS))
    names = {each.number(_ANCHOR): each.data(_NAME).decode().split(":")[0] for each in functions}
    conditions = []
    pending = [root.at(_REFERRED_EXPRESSION, _EXPRESSION)]
    while pending:
        part = _unguarded(pending.pop())
        name, arguments = _call(part, names)
        if name == "and":
            pending += reversed(arguments)
        elif name in _OPS and (column := _column(arguments[0], query)):
            constants = [_constant(argument.at(_LITERAL), column) for argument in arguments[1:]]
            if None not in constants:
                conditions.append(Condition.of(column, _OPS[name], *constants))
        elif listed := _list(part, names, query):
            conditions.append(listed)
    return tuple(conditions)


def _call(part: _Message, names: dict[int, str]) -> tuple[str | None, list[_Message]]:
    if _CALL not in part.fields:
        return None, []
    call = part.at(_CALL)
    return names.get(call.number(_FUNCTION)), [each.at(_VALUE) for each in call.all(_ARGUMENTS)]


def _unguarded(part: _Message) -> _Message:
    """DuckDB writes IN as "if a then b else NULL", which is true only where b is."""
    choice = part.at(_IF_THEN)
    clauses = choice.all(_CLAUSES)
    is_guard = len(clauses) == 1 and _NULL in choice.at(_ELSE, _LITERAL).fields
    return clauses[0].at(_THEN) if is_guard else part


def _list(expression: _Message, names: dict[int, str], query: Query) -> Condition | None:
    """Understands IN, and alternatives that all compare one column with constants."""
    columns: set[Column | None] = set()
    literals: list[_Message] = []
    pending = [expression]
    while pending:
        part = _unguarded(pending.pop())
        name, arguments = _call(part, names)
        if name == "or":
            pending += reversed(arguments)
            continue
        if _ONE_OF in part.fields:
            arguments = [part.at(_ONE_OF, _SUBJECT), *part.at(_ONE_OF).all(_OPTIONS)]
        elif name != "equal":
            return None
        columns.add(_column(arguments[0], query))
        literals += [argument.at(_LITERAL) for argument in arguments[1:]]
    if len(columns) != 1 or not literals or (column := columns.pop()) is None:
        return None
    constants = [_constant(literal, column) for literal in literals]
    return None if None in constants else Condition.of(column, "in", constants)


def _depth(expression: pc.Expression) -> int:
    """Counts the nested parentheses of an expression's text, outside its strings."""
    tokens = re.findall(r'"(?:[^"\\]|\\.)*"|[()]', str(expression))
    return max(itertools.accumulate(({"(": 1, ")": -1}.get(each, 0) for each in tokens), initial=0))


def _column(expression: _Message, query: Query) -> Column | None:
    reference = expression.at(_SELECTION, _DIRECT_REFERENCE)
    field = reference.at(_STRUCT_FIELD)
    if _STRUCT_FIELD not in reference.fields or _CHILD in field.fields:
        return None
    column = query.columns[field.number(_FIELD)]
    # Arrow's is_null can include NaN.
    return None if column.type == "float64" else column


def _constant(literal: _Message, column: Column) -> object:
    """Returns the value of a literal that has the type of the column, or else None."""
    if column.type == "int64" and _I64 in literal.fields:
        return literal.number(_I64)
    if column.type == "bool" and _BOOLEAN in literal.fields:
        return bool(literal.number(_BOOLEAN))
    if column.is_text and _STRING in literal.fields:
        return literal.data(_STRING).decode()
    if column.type == "bytes" and _BINARY in literal.fields:
        return literal.data(_BINARY)
    if column.type == "date" and _DATE in literal.fields:
        try:
            return EPOCH.date() + timedelta(literal.number(_DATE))
        except OverflowError:
            return None
    if column.digits and _DECIMAL in literal.fields:
        number = literal.at(_DECIMAL)
        digits = int.from_bytes(number.data(_DECIMAL_VALUE), "little", signed=True)
        return Decimal(f"{digits}e{-number.number(_DECIMAL_SCALE)}")
    return None
