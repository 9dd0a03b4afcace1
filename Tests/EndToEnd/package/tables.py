"""Data for the tests of the engines, and a Spark session."""

import base64
import contextlib
import json
import os
import random
import sys
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from unittest import mock

import martlet
import pyarrow as pa
from harness import ROOT

TYPES = {
    "id": ("int64", pa.int64()),
    "n": ("int64", pa.int64()),
    "amount": ("decimal(20,2)", pa.decimal128(20, 2)),
    "ratio": ("float64", pa.float64()),
    "name": ("text", pa.string()),
    "flag": ("bool", pa.bool_()),
    "day": ("date", pa.date32()),
    "moment": ("timestamp", pa.timestamp("us", "UTC")),
    "blob": ("bytes", pa.binary()),
}
SCHEMA = {name: kind for name, (kind, _) in TYPES.items()}
MIDNIGHT = datetime(1970, 1, 1, tzinfo=timezone.utc)
VALUES = {
    "n": [-(2**63), -1, 0, 1, 7, 2**53 + 1, 2**63 - 1],
    "amount": [Decimal(text) for text in ("-0.01", "0.00", "1.50", "123456789012345678.91")],
    "ratio": [-1.5, 0.0, 0.1, float("inf"), float("nan")],
    "name": ["", "a", "a.b", "ab", "B", "é", "\uffee", "😀"],
    "flag": [False, True],
    "day": [date(1969, 12, 31), date(1970, 1, 1), date(2026, 2, 28)],
    "moment": [MIDNIGHT + timedelta(microseconds=count) for count in (-1, 0, 1, 2 * 10**15)],
    "blob": [b"", b"\x00", b"a", b"\xff"],
}


def store(db, pairs):
    puts = [martlet.Put(key, value) for key, value in pairs]
    for first in range(0, len(puts), 1000):
        db.txn(then=puts[first : first + 1000])


def as_json(row):
    """Writes a row without the code of the package."""

    def text(value):
        if isinstance(value, Decimal):
            return str(value)
        if isinstance(value, float) and value - value != 0:
            return f'"{json.dumps(value)}"'
        if isinstance(value, bytes):
            return json.dumps(base64.b64encode(value).decode())
        return json.dumps(value.isoformat() if isinstance(value, date) else value)

    return "{" + ",".join(f'"{name}":{text(value)}' for name, value in row.items()) + "}"


def store_random_rows(db, count):
    """Stores the table `s/t`, and returns the same rows as a table of pyarrow."""
    chance = random.Random(count)
    rows = [
        {"id": number} | {name: chance.choice([*some, None]) for name, some in VALUES.items()}
        for number in range(count)
    ]
    store(db, ((f"s/t/{row['id']:019}", as_json(row)) for row in rows))
    return pa.Table.from_pylist(rows, pa.schema({name: kind for name, (_, kind) in TYPES.items()}))


def describe(db, name, types, key, **members):
    """Stores the description of the SQL table `s/NAME`."""
    columns = [{"name": each, "type": types[each], "not_null": each in key} for each in types]
    document = {"format": 1, "state": "ready", "columns": columns, "key": key}
    db.put(f"s/.tables/{name}", json.dumps(document | {"indexes": [], "checks": []} | members))


SIGNS = {"eq": "=", "ne": "<>", "lt": "<", "le": "<=", "gt": ">", "ge": ">="}


def random_condition(chance, names=tuple(VALUES)):
    name = chance.choice(names)
    op = chance.choice([*SIGNS, "in", "is_null", "not_null"])
    if op == "in":
        return name, op, chance.sample(VALUES[name], 2)
    return (name, op, chance.choice(VALUES[name])) if op in SIGNS else (name, op)


def as_sql(condition):
    """The condition in the SQL that DuckDB and Spark have in common."""

    def literal(value):
        if isinstance(value, bytes):
            return f"unhex('{value.hex()}')"
        if isinstance(value, float):
            return f"cast('{value}' as double)"
        return f"'{value}'" if isinstance(value, (str, date)) else str(value)

    name, op, *constant = condition
    if op == "in":
        return f"{name} in ({', '.join(map(literal, constant[0]))})"
    if op in SIGNS:
        return f"{name} {SIGNS[op]} {literal(constant[0])}"
    return f"{name} is null" if op == "is_null" else f"{name} is not null"


def comparable(table):
    """The rows in a form in which NaN equals itself."""
    return sorted(map(repr, table.to_pylist()))


@contextlib.contextmanager
def spark_session(master, folder, is_short=True):
    import pyspark

    variables = {
        "PYTHONPATH": str(ROOT / "Sources/Python"),
        "PYSPARK_PYTHON": sys.executable,
        "SPARK_HOME": str(Path(pyspark.__file__).parent),
        "SPARK_LOCAL_IP": "127.0.0.1",
        "SPARK_LOCAL_DIRS": str(folder),
        "SPARK_SCALA_VERSION": "2.13",
    }
    settings = {
        "spark.ui.enabled": "false",
        "spark.ui.showConsoleProgress": "false",
        "spark.sql.shuffle.partitions": "2",
        "spark.sql.session.timeZone": "UTC",
        "spark.sql.warehouse.dir": str(folder / "warehouse"),
    }
    if is_short:
        # A short run spends more time in the optimizing compiler than it gains.
        for role in ("driver", "executor"):
            settings[f"spark.{role}.extraJavaOptions"] = "-XX:TieredStopAtLevel=1"
    with mock.patch.dict(os.environ, variables):
        session = pyspark.sql.SparkSession.builder.master(master).config(map=settings).getOrCreate()
        try:
            yield session
        finally:
            session.stop()
