"""The tables that each released extension has stored open whole, and keep their meaning.

VERSION.ndjson.xz is a backup that the release of that extension has written, and must not change.
VERSION-tables.sql has made its schema `shop`. Here it makes local tables, which say what the
statements of VERSION-uses.sql have to return.
"""

import lzma
import re
from collections import Counter
from pathlib import Path

import pytest
from sessions import Session, psql

FOLDER = Path(__file__).parent
# The newest format of a description that each version of the extension has stored.
FORMATS = {"1.0": 1, "1.1": 2, "1.2": 3, "1.3": 4, "1.4": 4, "1.5": 5, "1.5-numbers": 4}
# The violations of constraints, an unknown value of an enum, and the drop of a parent.
REFUSALS = {"23001", "23502", "23503", "23505", "23514", "22P02", "2BP01"}
TABLES = """SELECT table_name FROM information_schema.tables
    WHERE table_schema = 'plain' ORDER BY 1"""


@pytest.mark.parametrize("version", FORMATS)
def test_stored_tables_equal_local_ones(new_cluster, schema, tmp_path, version):
    def run_file(name, in_schema, *options):
        script = f"\\i {FOLDER}/{version}-{name}.sql"
        return psql(script, in_schema, "-Atq", "-d", schema, "-v", "VERBOSITY=sqlstate", *options)

    def compare_rows():
        for table in tables:
            rows = [sql.run(f"TABLE {name}.{table}") for name in ("plain", "shop")]
            assert Counter(rows[1]) == Counter(rows[0]), table
            assert sql.run(f"SELECT martlet.check('shop.{table}')") == []

    cluster, backup = new_cluster(1), tmp_path / "backup.ndjson"
    backup.write_bytes(lzma.decompress((FOLDER / f"{version}.ndjson.xz").read_bytes()))
    cluster.command("restore", backup, "--prefix", "shop/", "--without-tokens", "--open")
    with Session() as sql:
        sql.run(f"CREATE DATABASE {schema}")
    with Session(database=schema) as sql:
        sql.run("CREATE EXTENSION martlet; CREATE SCHEMA plain")
        sql.attach("shop", cluster[0].url)
        assert sql.run("SELECT name FROM martlet.objects WHERE problem IS NOT NULL") == []
        run_file("tables", "plain", "-v", "ON_ERROR_STOP=1")
        tables = [table for (table,) in sql.run(TABLES)]
        descriptions = [cluster[0].get(f"/v1/kv/shop/.tables/{table}") for table in tables]
        assert max(description["format"] for description in descriptions) == FORMATS[version]
        compare_rows()
        local = run_file("uses", "plain")
        assert set() < set(re.findall(r"ERROR: +(\w+)", local)) <= REFUSALS
        assert run_file("uses", "shop") == local
        compare_rows()
