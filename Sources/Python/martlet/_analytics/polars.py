"""A table as a lazy frame. Polars passes columns and a predicate, and does not check it again."""

# mypy: disable-error-code="import-not-found, import-untyped"
from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import Any, Final

import polars as pl
from polars.io.plugins import register_io_source

from .columns import Column
from .conditions import Condition
from .plans import Plan
from .query import Source

_OPS: Final = {"Eq": "eq", "NotEq": "ne", "Lt": "lt", "LtEq": "le", "Gt": "gt", "GtEq": "ge"}
_LITERALS: Final = {"int64": "Int64", "text": "String"}


def lazy_frame(source: Source, plan: Plan, snapshot: object) -> pl.LazyFrame:
    schema = pl.DataFrame(plan.query.schema.empty_table()).schema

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
            frame = pl.DataFrame(batch.slice(0, limit))
            yield (frame if predicate is None else frame.filter(predicate)).select(wanted)
            if limit is not None and (limit := limit - batch.num_rows) <= 0:
                return

    return register_io_source(read, schema=schema)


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
