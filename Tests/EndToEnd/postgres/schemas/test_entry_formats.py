"""An index that extension 1.5 has stored keeps its entries, until REINDEX converts them."""

import json
import os
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from migrating import count_keys, fill
from servers import Server, private_folder
from sessions import REFRESH, Session, request

PREVIOUS = os.environ.get("MARTLET_PREVIOUS_PROGRAM")
TABLE = """
CREATE TABLE t (id int PRIMARY KEY, price numeric UNIQUE, team int, badge int, UNIQUE (team, badge))
"""
VALUES = "n, n * 1.5 - 9, n / 4, nullif(n % 4, 0)"
QUERIES = {
    "SELECT id FROM t ORDER BY price DESC NULLS LAST LIMIT 1": "using t_price_key",
    "SELECT count(*) FROM t WHERE team = 2": "using t_team_badge_key",
}
LARGE = 5100


def formats(schema: str) -> list[int]:
    indexes = request("GET", f"/v1/kv/{schema}/.tables/t").json()["indexes"]
    return [index.get("entries", {"format": 1})["format"] for index in indexes]


def create_outdated(sql: Session, schema: str, rows: int) -> None:
    """Gives the empty table the description that extension 1.5 stores, and then its rows."""
    sql.run(TABLE)
    path = f"/v1/kv/{schema}/.tables/t"
    description = request("GET", path).json()
    for index in description["indexes"]:
        index["segment"] = index.pop("entries")["segment"]
    assert request("PUT", path, json.dumps(description)).status < 300
    sql.run(REFRESH)
    fill(sql.run, "t", VALUES, rows)


def served(sql: Session) -> list[bool]:
    return [use in str(sql.run(f"EXPLAIN {query}")) for query, use in QUERIES.items()]


@pytest.mark.parametrize("rows", [400, pytest.param(LARGE, marks=pytest.mark.long)])
@pytest.mark.parametrize("form", ["{}", "BEGIN; {}; COMMIT"])
def test_reindex_converts(sql: Session, other: Session, schema: str, rows: int, form: str) -> None:
    create_outdated(sql, schema, rows)
    sql.run("CREATE TABLE c (price numeric REFERENCES t (price)); INSERT INTO c VALUES (-6.00)")
    other.run(REFRESH)
    results = [[(str(rows),)], [("4",)]]
    assert (served(sql), [*map(sql.run, QUERIES)]) == ([False, False], results)
    assert count_keys(f"{schema}/t.") == rows + rows * 3 // 4
    other.run("BEGIN; INSERT INTO t VALUES (0, NULL, 2, NULL)")
    sql.run(form.format("REINDEX INDEX t_price_key"))
    assert (other.outcome("COMMIT"), formats(schema)) == ("40001", [2, 1])
    sql.run(form.format("REINDEX TABLE t"))
    other.run(REFRESH)
    for session in (sql, other):
        assert (served(session), [*map(session.run, QUERIES)]) == ([True, True], results)
        assert '"t_price_key"' in str(session.error("INSERT INTO t VALUES (0, -7.50)"))
        assert session.outcome("DELETE FROM t WHERE id = 2") == "23503"
        assert session.outcome("INSERT INTO c VALUES (1.50), (0)") == []
        assert session.outcome("INSERT INTO c VALUES (1)") == "23503"
    assert (formats(schema), count_keys(f"{schema}/t.")) == ([2, 2], 2 * rows)
    assert sql.run("SELECT martlet.check('t')") == []


def test_conversion_belongs_to_its_transaction(sql: Session, schema: str) -> None:
    create_outdated(sql, schema, 40)
    sql.run("CREATE TABLE c (price numeric REFERENCES t (price))")
    work = "INSERT INTO c VALUES (0); UPDATE t SET badge = NULL WHERE id = 9; REINDEX TABLE t;"
    work += "INSERT INTO c VALUES (1.5); INSERT INTO t VALUES (0, 0.5, 2, NULL)"
    for end, expected, count in [("ROLLBACK", [1, 1], "4"), ("COMMIT", [2, 2], "5")]:
        sql.run(f"BEGIN; {work}; {end}")
        assert formats(schema) == expected
        assert sql.value("SELECT count(*) FROM t WHERE team = 2") == count
        assert sql.run("SELECT martlet.check('t')") == []


@pytest.mark.long
def test_other_sessions_write_during_a_conversion(sql: Session, peer: Session, schema: str) -> None:
    create_outdated(sql, schema, LARGE)
    is_done, during = threading.Event(), 0

    def write() -> None:
        nonlocal during
        for number in range(1, LARGE - 1, 2):
            for change in (
                f"UPDATE t SET price = -price - 99, badge = NULL WHERE id = {number}",
                f"DELETE FROM t WHERE id = {LARGE - number - 1}",
            ):
                # As with any new unique index, a write fails if the copy reaches its row first.
                outcome = peer.outcome(change)
                assert outcome in ([], "40001")
                during += outcome == [] and len(formats(schema)) == 3
            if is_done.is_set():
                return

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            sql.run("REINDEX TABLE CONCURRENTLY t")
        finally:
            is_done.set()
        writer.result()
    assert during > 0 and formats(schema) == [2, 2]
    assert sql.run("SELECT martlet.check('t')") == []


def test_reindex_continues_with_the_copy_of_an_interrupted_one(sql: Session, schema: str) -> None:
    create_outdated(sql, schema, 40)
    sql.run("CREATE UNIQUE INDEX t_price_key_ccnew ON t (price)")
    sql.run("CREATE INDEX t_team_badge_key_ccnew ON t (price)")
    path = f"/v1/kv/{schema}/.tables/t"
    description = request("GET", path).json()
    for index in description["indexes"][2:]:
        index["state"] = "building"
    assert request("PUT", path, json.dumps(description)).status < 300
    sql.run(REFRESH)
    assert "is no copy" in str(sql.error("REINDEX TABLE t"))
    sql.run("DROP INDEX t_team_badge_key_ccnew")
    sql.run("REINDEX TABLE t")
    assert (formats(schema), count_keys(f"{schema}/t.")) == ([2, 2], 80)
    assert sql.run("SELECT martlet.check('t')") == []


@pytest.mark.parametrize("change", ["a DROP NOT NULL", "a TYPE numeric USING a - 20.5"])
def test_index_gets_the_second_format_when_it_matters(
    sql: Session, schema: str, change: str
) -> None:
    sql.run("CREATE TABLE t (a int NOT NULL UNIQUE, b text); CREATE INDEX ON t (b)")
    sql.run("INSERT INTO t SELECT generate_series(1, 40)")
    assert formats(schema) == [1, 1]
    sql.run(f"ALTER TABLE t ALTER {change}")
    assert formats(schema) == [2, 1]
    sql.run("ALTER TABLE t ALTER a DROP NOT NULL; INSERT INTO t VALUES (NULL), (NULL)")
    assert sql.value("SELECT count(*) FROM t WHERE a IS NULL") == "2"
    assert sql.run("SELECT martlet.check('t')") == []


def test_other_changes_keep_the_first_format(sql: Session, schema: str) -> None:
    create_outdated(sql, schema, 40)
    for change in ["RENAME price TO cost", "ALTER team SET NOT NULL", "ALTER team DROP NOT NULL"]:
        sql.run(f"ALTER TABLE t {change}")
        assert (formats(schema), sql.run("SELECT martlet.check('t')")) == ([1, 1], [])


@pytest.mark.long
@pytest.mark.skipif(not PREVIOUS, reason="MARTLET_PREVIOUS_PROGRAM names no program")
@pytest.mark.parametrize("rows", [40, LARGE])
@pytest.mark.parametrize("change", ["REINDEX TABLE t", "CREATE INDEX ON t (price, id)"])
def test_previous_extension_writes_only_the_first_format(
    sql: Session, schema: str, rows: int, change: str
) -> None:
    folder = private_folder()
    shutil.copy(Path(str(PREVIOUS)).with_name("martlet.so"), folder)
    with Server(dynamic_library_path=f"{folder}:$libdir") as server, Session(server.host) as old:
        old.run("CREATE EXTENSION martlet VERSION '1.5'")
        old.attach(schema, os.environ["MARTLET_URL"])
        old.run(TABLE)
        fill(old.run, "t", VALUES, rows)
        sql.run(REFRESH)
        sql.run("INSERT INTO t VALUES (0, 0.25, 2, NULL); DELETE FROM t WHERE id IN (8, 9)")
        assert old.outcome("INSERT INTO t VALUES (-1, 0.250)") == "23505"
        assert old.run("SELECT martlet.check('t')") == []
        old.run("BEGIN; INSERT INTO t VALUES (-1, NULL, 2, NULL)")
        sql.run(change)
        assert old.outcome("COMMIT") == "40001"
        stored = request("GET", f"/v1/kv/{schema}/.tables/t").body
        writes = ["INSERT INTO t VALUES (-1, 0.5, 2, NULL)", "DELETE FROM t", "REINDEX TABLE t"]
        for write in [*writes, "TRUNCATE t", "ALTER TABLE t ADD n int"] * 2:
            assert old.outcome(write) in ("40001", "55000", "XX001"), write
            old.run(REFRESH)
        assert "Update the extension" in old.notices[-1]
        assert request("GET", f"/v1/kv/{schema}/.tables/t").body == stored
    assert sql.value("SELECT count(*) FROM t") == str(rows - 1)
    assert sql.run("SELECT martlet.check('t')") == []
