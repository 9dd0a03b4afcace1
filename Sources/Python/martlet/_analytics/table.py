"""A table as a pyarrow dataset, which DuckDB finds by the name of its variable.

DuckDB passes columns and a filter to `scanner`, and does not check that filter again. So the whole
filter is applied to every batch, whichever parts of it the source has applied before. Each scan
reads anew: a stream could be read only once, and a second scan in a join would find no rows.
"""

# mypy: disable-error-code="import-not-found, import-untyped", allow-subclassing-any
from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, Generic, NoReturn, Protocol, TypeVar

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.dataset as ds
import pyarrow.fs

from .._client import Client
from .conditions import Where
from .plans import Plan
from .query import Query, Source
from .substrait import conditions_of

if TYPE_CHECKING:
    import polars as pl
    from pyspark.sql import DataFrame, SparkSession

#: Some functions of pyarrow bypass `scanner` and read the dataset's files. They must not find an
#: empty table, so it has one file that does not exist, and their error shows this name.
_MISSING_FILE: Final = "/a Martlet table has no files: call its to_table() first"


class Hold(Protocol):
    """What a table needs of its snapshot."""

    client: Client

    def _pin(self) -> None:
        """Keeps the version readable until the snapshot is closed."""


_Snapshot = TypeVar("_Snapshot", bound=Hold)


class Table(ds.FileSystemDataset, Generic[_Snapshot]):
    """The result of `Snapshot.table`. Rows are read only when an engine asks for them."""

    def __init__(self, snapshot: _Snapshot, source: Source, plan: Plan) -> None:
        kind, files = ds.IpcFileFormat(), pyarrow.fs.LocalFileSystem()
        super().__init__([kind.make_fragment(_MISSING_FILE, files)], plan.query.schema, kind, files)
        self.snapshot = snapshot
        self._source = source
        self._plan = plan

    def __repr__(self) -> str:
        return f"{self.snapshot!r}.table({self._plan.name!r})"

    def scanner(
        self,
        columns: Sequence[str] | None = None,
        filter: pc.Expression | None = None,
        **_options: object,
    ) -> Scanner:
        """Returns a scan of the table. The options of pyarrow's own scanners have no effect."""
        if isinstance(columns, dict):
            raise TypeError("columns must be a list of names. Compute others in the engine.")
        wanted = list(self.schema.names if columns is None else columns)
        if filter is None:
            return Scanner(self, self._plan.narrowed(wanted).query, wanted)
        compared = _columns_of(filter, self.schema)
        query = self._plan.narrowed(list(dict.fromkeys(wanted + compared))).query
        query = query.hinted(conditions_of(filter, query))
        return Scanner(self, query, wanted, filter, compared)

    def filter(self, expression: pc.Expression) -> NoReturn:
        """The inherited method would return a dataset that has lost its source."""
        raise TypeError("Give where= to Snapshot.table, or filter= to to_table, instead.")

    def polars(self) -> pl.LazyFrame:
        """Returns the table as a lazy frame of Polars."""
        from .polars import lazy_frame

        return lazy_frame(self._source, self._plan, self.snapshot)

    def spark(
        self,
        session: SparkSession,
        *,
        columns: Sequence[str] | None = None,
        where: Where = (),
        partitions: int | None = None,
    ) -> DataFrame:
        """Returns the table as a DataFrame. The snapshot is then kept until its `close`.

        Spark passes no columns and filters to the reader, so name them here to save work.
        """
        from ..spark import data_frame

        plan = self._plan.narrowed(columns, where)
        frame = data_frame(session, self.snapshot.client, plan, partitions)
        self.snapshot._pin()
        return frame


@dataclass(frozen=True)
class Scanner:
    """A scan that reads at most one page ahead of its consumer."""

    table: Table[Any]
    query: Query
    columns: list[str]
    filter: pc.Expression | None = None
    compared: Sequence[str] = ()

    @property
    def projected_schema(self) -> pa.Schema:
        return self.query.schema.empty_table().select(self.columns).schema

    def to_batches(self) -> Iterator[pa.RecordBatch]:
        for batch in self.table._source.batches(self.query):
            if self.filter is None:
                yield batch
            else:
                _check_order_of_nan(batch.select(self.compared))
                rows = pa.Table.from_batches([batch]).filter(self.filter)
                yield from (each.select(self.columns) for each in rows.to_batches())

    def to_reader(self) -> pa.RecordBatchReader:
        return pa.RecordBatchReader.from_batches(self.projected_schema, self.to_batches())

    def to_table(self) -> pa.Table:
        return pa.Table.from_batches(self.to_batches(), self.projected_schema)

    def count_rows(self) -> int:
        return sum(batch.num_rows for batch in self.to_batches())

    def head(self, num_rows: int) -> pa.Table:
        batches, missing = [], num_rows
        for batch in self.to_batches():
            batches.append(batch.slice(0, missing))
            missing -= batch.num_rows
            if missing <= 0:
                break
        return pa.Table.from_batches(batches, self.projected_schema)


def _columns_of(expression: pc.Expression, schema: pa.Schema) -> list[str]:
    """Returns the columns without which the expression cannot be evaluated."""
    empty = schema.empty_table()
    empty.filter(expression)
    needed = []
    for name in schema.names:
        try:
            empty.drop_columns([name]).filter(expression)
        except pa.ArrowInvalid:
            needed.append(name)
    return needed


def _check_order_of_nan(batch: pa.RecordBatch) -> None:
    """DuckDB 1 sorts NaN above all numbers, but passes `x > 0` to Arrow, where it is false."""
    if getattr(sys.modules.get("duckdb"), "__version__", "").startswith(("0.", "1.")):
        for field, values in zip(batch.schema, batch.columns, strict=True):
            if field.type == pa.float64() and pc.any(pc.is_nan(values)).as_py():
                raise ValueError(
                    f"DuckDB 1 would lose rows with NaN in a filter on {field.name!r}. "
                    "Upgrade to DuckDB 2."
                )
