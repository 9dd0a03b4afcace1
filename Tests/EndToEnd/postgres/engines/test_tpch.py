"""The 22 queries of TPC-H at scale 0.01, with the data and answers in the folder TPCH_DATA."""

import json
import os
import subprocess
from decimal import Decimal
from pathlib import Path

import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet as pq
import pytest
from pgbench import environment
from sessions import Session

pytestmark = pytest.mark.long
TYPES = {pa.int32(): "int", pa.int64(): "bigint", pa.string(): "text", pa.date32(): "date"}
TYPES[pa.decimal128(15, 2)] = "numeric(15,2)"
KEYS = {
    "region": "r_regionkey",
    "nation": "n_nationkey",
    "part": "p_partkey",
    "supplier": "s_suppkey",
    "partsupp": "ps_partkey, ps_suppkey",
    "customer": "c_custkey",
    "orders": "o_orderkey",
    "lineitem": "l_orderkey, l_linenumber",
}


@pytest.fixture(scope="module")
def tpch():
    """A session, and the pairs of query and answer."""
    data = Path(os.environ["TPCH_DATA"])
    with Session() as sql:
        sql.attach("tpch", os.environ["MARTLET_URL"])
        for name, key in KEYS.items():
            rows, text = pq.read_table(data / f"{name}.parquet"), pa.BufferOutputStream()
            columns = ", ".join(f"{field.name} {TYPES[field.type]}" for field in rows.schema)
            sql.run(f"CREATE TABLE {name} ({columns}, PRIMARY KEY ({key}))")
            pyarrow.csv.write_csv(rows, text)
            command = ["psql", "-Xq", "-c", f"COPY {name} FROM STDIN (FORMAT csv, HEADER)"]
            subprocess.run(
                command, input=text.getvalue().to_pybytes(), env=environment("tpch"), check=True
            )
        # The correlated subqueries of 17 and 20 need it, as with local tables.
        sql.run("CREATE INDEX ON lineitem (l_partkey, l_suppkey)")
        sql.run(f"ANALYZE {', '.join(KEYS)}")
        yield sql, json.loads((data / "queries.json").read_text())


@pytest.mark.parametrize("number", range(1, 23))
def test_query(tpch, number):
    sql, queries = tpch
    query, answer = queries[number - 1]
    expected = [line.split("|") for line in answer.splitlines()[1:]]
    for row, texts in zip(sql.run(query), expected, strict=True):
        for value, text in zip(row, texts, strict=True):
            if value is None:
                assert text in ("", "NULL")
            elif value != text:
                # Quotients are rounded to another number of digits.
                assert abs(Decimal(value) - Decimal(text)) <= Decimal("1e-6"), (row, texts)
