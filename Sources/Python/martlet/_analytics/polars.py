"""A table as a lazy frame. Polars passes columns and a predicate, and does not check it again."""

# mypy: disable-error-code="import-not-found, import-untyped"
from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import Any, Final

import polars as pl
import pyarrow as pa
from polars.io.plugins import register_io_source

from .columns import Column
from .conditions import Condition
from .plans import Plan
from .query import Source

_OPS: Final = {"Eq": "eq", "NotEq": "ne", "Lt": "lt", "LtEq": "le", "Gt": "gt", "GtEq": "ge"}
_LITERALS: Final = {"int64": "Int64", "text": "String", "text_lower": "String"}


def lazy_frame(source: Source, plan: Plan, snapshot: object) -> pl.LazyFrame:
    schema = _frame(plan.query.schema.empty_table()).schema

    def read(
        columns: list[str] | None,
        predicate: pl.Expr | None,
        limit: int | None,
        _batch_size: int | None,
        # The frame refers to this function, and so keeps the snapshot readable.
        _snapshot: object = snapshot,
    ) -> Iterator[pl.DataFrame]:
        wanted = list(schema) if columns is None else columns
        compared = [] if predicate is None else predicate.meta.root_names()
        query = plan.narrowed(list(dict.fromkeys(wanted + compared))).query
        # The limit counts the rows before the predicate.
        if predicate is not None and limit is None:
            query = query.hinted(conditions_of(predicate, plan.known))
        for batch in source.batches(query):
            frame = _frame(batch.slice(0, limit))
            rows = frame if predicate is None else frame.filter(predicate)
            # `select` would take a name such as "*" for a pattern.
            yield pl.DataFrame({name: rows[name] for name in wanted}, height=rows.height)
            if limit is not None and (limit := limit - batch.num_rows) <= 0:
                return

    return register_io_source(read, schema=schema)


def _frame(rows: pa.Table | pa.RecordBatch) -> pl.DataFrame:
    frame = pl.DataFrame(rows)
    # Polars has renamed a column whose name is empty.
    frame.columns = rows.schema.names
    return frame


def conditions_of(predicate: pl.Expr, columns: Mapping[str, Column]) -> Iterator[Condition]:
    """Yields the comparisons of integers and text with constants that follow from a predicate.

    Polars may change the form of its expressions. Any other form yields nothing.
    """
    try:
        pending: list[Any] = [json.loads(predicate.meta.serialize(format="json"))]
    except (pl.exceptions.PolarsError, ImportError, RecursionError):
        # A predicate with a Python function may have no serialized form.
        return
    while pending:
        match pending.pop():
            case {"BinaryExpr": {"op": "And", "left": left, "right": right}}:
                pending += [right, left]
            case {
                "BinaryExpr": {
                    "op": str(op),
                    "left": {"Column": str(name)},
                    "right": {"Literal": {"Scalar": dict(scalar)}},
                }
            } if op in _OPS and name in columns:
                constant = scalar.get(_LITERALS.get(columns[name].type))
                if constant is not None:
                    yield Condition.of(columns[name], _OPS[op], constant)
            case {
                "Function": {"input": [{"Column": str(name)}, *arguments], "function": function}
            } if name in columns and columns[name].type in _LITERALS:
                yield from _of_function(function, columns[name], arguments)


def _of_function(function: object, column: Column, arguments: list[Any]) -> Iterator[Condition]:
    scalars = []
    for argument in arguments:
        match argument:
            case {"Literal": {"Scalar": dict(scalar)}}:
                scalars.append(scalar)
            case _:
                return
    match function, scalars:
        case {"StringExpr": "StartsWith"}, [{"String": str(text)}] if column.is_text:
            yield Condition.of(column, "prefix", text)
        case {"Boolean": {"IsBetween": _}}, [low, high]:
            for op, bound in ("ge", low), ("le", high):
                if (constant := bound.get(_LITERALS[column.type])) is not None:
                    yield Condition.of(column, op, constant)
        case {"Boolean": {"IsIn": _}}, [{"List": list(stream)}]:
            try:
                values = pl.read_ipc_stream(bytes(stream)).to_series()
            except (pl.exceptions.PolarsError, OSError, TypeError, ValueError):
                return
            if str(values.dtype) == _LITERALS[column.type] and not values.has_nulls():
                yield Condition.of(column, "in", values.to_list())
