"""The Spark data source `martlet`: it reads one version in parallel, and writes in batches.

The reader has no `pushFilters`. In Spark 4.3 a DataFrame keeps the last filter that was pushed to
its Python reader, and then returns too few rows for other queries. Filters are an option instead.
"""

# mypy: disable-error-code="import-not-found, import-untyped", allow-subclassing-any
from __future__ import annotations

import dataclasses
import json
from collections.abc import Iterator, Mapping
from typing import Any, Final

import pyarrow as pa
from pyspark.sql import DataFrame, SparkSession
from pyspark.sql.datasource import (
    DataSource,
    DataSourceArrowWriter,
    DataSourceReader,
    InputPartition,
    WriterCommitMessage,
)
from pyspark.sql.pandas.types import from_arrow_schema, to_arrow_schema
from pyspark.sql.types import StructType

from ._analytics.node_source import NodeSource
from ._analytics.plans import Plan, plan
from ._analytics.query import Query
from ._analytics.row_writer import RowWriter
from ._analytics.snapshot import JOB_TIMEOUT_SECONDS
from ._client import Client
from ._transport import jitter

__all__ = ["register"]

#: The number of partitions of a read, unless the option or the regions ask for more.
PARTITIONS_DEFAULT: Final = 8

# Spark hides the values of options whose names contain "secret".
_COMMON_OPTIONS: Final = ("url", "table", "timeout", "tls_ca", "authorization_secret")
_READ_OPTIONS: Final = ("at", "schema", "columns", "where", "invalid", "partitions")
_WRITE_OPTIONS: Final = ("key",)


def register(session: SparkSession) -> None:
    """Makes `format("martlet")` available in a session. `Table.spark` does so too."""
    if getattr(session, "_martlet_is_registered", False):
        return
    session.dataSource.register(MartletSource)
    vars(session)["_martlet_is_registered"] = True


def data_frame(
    session: SparkSession, client: Client, planned: Plan, partitions: int | None
) -> DataFrame:
    query = planned.query
    options = {
        "url": client.url,
        "timeout": client.timeout,
        "tls_ca": client.tls_ca,
        "authorization_secret": client.authorization,
        "table": planned.name,
        "at": query.version,
        "schema": json.dumps({name: column.type for name, column in planned.known.items()}),
        "columns": json.dumps([column.name for column in query.columns]),
        "where": json.dumps([condition.parts for condition in query.where]),
        "invalid": "null" if query.is_invalid_null else "error",
        "partitions": partitions,
    }
    given = {name: str(value) for name, value in options.items() if value is not None}
    register(session)
    return session.read.format("martlet").options(**given).load()


class MartletSource(DataSource):
    _reader: Reader | None = None

    @classmethod
    def name(cls) -> str:
        return "martlet"

    def schema(self) -> StructType:
        # Spark calls this once for each load() and then pickles this object, but calls reader()
        # for each scan. A version that is taken there would let a join read two snapshots.
        options = self.options
        client = _client(options, _READ_OPTIONS)
        version = int(options["at"]) if "at" in options else client.version()
        types, invalid = json.loads(options.get("schema", "{}")), options.get("invalid", "error")
        columns = _names(options["columns"]) if "columns" in options else None
        where = options.get("where", "[]")
        planned = plan(client, version, options["table"], types, invalid)
        query = planned.narrowed(columns, json.loads(where) if where[:1] == "[" else where).query
        partitions = int(options.get("partitions", PARTITIONS_DEFAULT))
        if partitions < 1:
            raise ValueError("The option partitions must be at least 1.")
        self._reader = Reader(client, query, partitions)
        return from_arrow_schema(query.schema)

    def reader(self, schema: StructType) -> Reader:
        if self._reader is None:
            raise ValueError(
                """Give the types as an option instead of .schema(): schema='{"id": "int64"}'."""
            )
        return self._reader

    def writer(self, schema: StructType, overwrite: bool) -> Writer:
        if overwrite:
            raise ValueError('Use mode("append"), and delete the old rows first if necessary.')
        client = _client(self.options, _WRITE_OPTIONS)
        key = _names(self.options.get("key", "[]"))
        columns = to_arrow_schema(schema, timezone="UTC")
        return Writer(RowWriter(client, self.options["table"], columns, key))


@dataclasses.dataclass
class Reader(DataSourceReader):
    client: Client
    query: Query
    count: int

    def partitions(self) -> list[InputPartition]:
        # Spark needs a partition even for a range without keys.
        ranges = NodeSource(self.client).ranges(self.query, self.count) or [self.query.keys]
        return [InputPartition(keys) for keys in ranges]

    def read(self, partition: InputPartition) -> Iterator[pa.RecordBatch]:
        query = dataclasses.replace(self.query, keys=partition.value)
        return NodeSource(_shuffled(self.client)).batches(query)


@dataclasses.dataclass
class Writer(DataSourceArrowWriter):
    rows: RowWriter

    def write(self, iterator: Iterator[pa.RecordBatch]) -> WriterCommitMessage:
        self.rows.write(iterator)
        return WriterCommitMessage()


def _client(options: Mapping[str, str], own: tuple[str, ...]) -> Client:
    known = _COMMON_OPTIONS + own
    for name in options:
        if name.lower() not in known:
            raise ValueError(f"{name!r} is no option here. Use one of {', '.join(known)}.")
    if "table" not in options:
        raise ValueError('Name the table in an option, such as table="shop/orders".')
    return Client(
        options.get("url"),
        timeout=float(options.get("timeout", JOB_TIMEOUT_SECONDS)),
        tls_ca=options.get("tls_ca"),
        authorization=options.get("authorization_secret"),
    )


def _shuffled(client: Client) -> Client:
    """Each task begins at another node, so that all nodes share the work of responding."""
    urls = client.url.split(",")
    jitter.shuffle(urls)
    options: dict[str, Any] = {"tls_ca": client.tls_ca, "authorization": client.authorization}
    return Client(urls, timeout=client.timeout, **options)


def _names(text: str) -> list[str]:
    """Accepts a JSON list, or names with commas."""
    return list(json.loads(text)) if text[:1] == "[" else [name.strip() for name in text.split(",")]
