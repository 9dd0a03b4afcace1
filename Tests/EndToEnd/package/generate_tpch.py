"""Writes TPC-H at scale 0.01 to a folder: a Parquet file for each table, and the 22 queries with
their answers. It runs in an environment of its own; see requirements-tpch.txt."""

import json
import sys
from pathlib import Path

import duckdb
import duckdb_extension_tpch

folder = Path(sys.argv[1])
folder.mkdir(parents=True, exist_ok=True)
(extension,) = Path(duckdb_extension_tpch.__file__).parent.rglob("tpch.duckdb_extension")
offline = {"autoinstall_known_extensions": False, "autoload_known_extensions": False}
with duckdb.connect(config=offline) as connection:
    connection.load_extension(str(extension))
    connection.execute("call dbgen(sf = 0.01)")
    for (name,) in connection.sql("show tables").fetchall():
        connection.table(name).write_parquet(str(folder / f"{name}.parquet"))
    queries = connection.sql(
        "select query, answer from tpch_queries() join tpch_answers() using (query_nr) "
        "where scale_factor = 0.01 order by query_nr"
    ).fetchall()
(folder / "queries.json").write_text(json.dumps(queries))
