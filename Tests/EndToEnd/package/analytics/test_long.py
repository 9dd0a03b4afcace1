"""The long suites: TPC-H, Spark with two executor processes, a bank under load, and a snapshot
that outlives the history."""

import json
import os
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from pathlib import Path

import duckdb
import martlet
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from harness import SMALL, WAIT_SECONDS, Node, patience, until
from martlet._analytics import snapshot
from tables import (
    SCHEMA,
    VALUES,
    as_json,
    as_sql,
    describe,
    random_condition,
    spark_session,
    store,
    store_random_rows,
)

pytestmark = pytest.mark.long
QUERIES = range(1, 23)
TYPES = {pa.int32(): "int64", pa.int64(): "int64", pa.string(): "text", pa.date32(): "date"}
TYPES[pa.decimal128(15, 2)] = "decimal(15,2)"


@pytest.fixture(scope="module")
def spark(tmp_path_factory):
    with spark_session("local-cluster[2,1,1024]", tmp_path_factory.mktemp("spark")) as session:
        status = session.sparkContext._jsc.sc().statusTracker()
        until(
            lambda: len(status.getExecutorInfos()) == 3,
            "two executors join the driver",
            patience(300),
        )
        yield session


@pytest.fixture(scope="module")
def tpch(tmp_path_factory):
    """The tables by name, and the pairs of query and answer."""
    data = Path(os.environ["TPCH_DATA"])
    with Node(tmp_path_factory.mktemp("tpch"), *SMALL) as node:
        db = martlet.Client(node.url)
        names = [path.stem for path in data.glob("*.parquet")]
        for name in names:
            rows = pq.read_table(data / f"{name}.parquet")
            describe(db, name, {field.name: TYPES[field.type] for field in rows.schema}, [])
            numbered = enumerate(rows.to_pylist())
            store(db, ((f"s/{name}/{number:019}", as_json(row)) for number, row in numbered))
        with martlet.snapshot(node.url) as shot:
            tables = {name: shot.table(f"s/{name}") for name in names}
            yield tables, json.loads((data / "queries.json").read_text())


def check_answer(rows, answer):
    """Only quotients may differ, because the engines round them to different numbers of digits."""
    expected = [line.split("|") for line in answer.splitlines()[1:]]
    assert len(rows) == len(expected)
    for row, texts in zip(rows, expected, strict=True):
        for value, text in zip(row, texts, strict=True):
            if isinstance(value, (Decimal, float)):
                assert abs(Decimal(value) - Decimal(text)) <= Decimal("1e-6"), (row, texts)
            elif value is None:
                assert text in ("", "NULL")
            else:
                assert str(value) == text


@pytest.mark.parametrize("number", QUERIES)
def test_tpch_in_duckdb(tpch, number):
    tables, queries = tpch
    query, answer = queries[number - 1]
    with duckdb.connect(config={"autoinstall_known_extensions": False}) as connection:
        for name, table in tables.items():
            connection.register(name, table)
        check_answer(connection.sql(query).fetchall(), answer)


@pytest.mark.parametrize("number", QUERIES)
def test_tpch_in_spark(tpch, spark, number):
    tables, queries = tpch
    query, answer = queries[number - 1]
    for name, table in tables.items():
        if columns := [column for column in table.schema.names if column in query]:
            table.spark(spark, columns=columns, partitions=2).createOrReplaceTempView(name)
    check_answer(spark.sql(query).collect(), answer)


def test_random_conditions_with_and_without_pushdown_in_spark(db, spark):
    store_random_rows(db, 2000)
    names = [name for name in VALUES if name != "ratio"]
    with martlet.snapshot(db) as shot:
        table = shot.table("s/t", SCHEMA)
        whole = table.spark(spark)
        for seed in range(20):
            chance = random.Random(seed)
            where = [random_condition(chance, names) for _ in range(chance.randint(1, 2))]
            pushed = table.spark(spark, columns=["id"], where=where)
            plain = whole.where(" and ".join(map(as_sql, where))).select("id")
            assert sorted(pushed.collect()) == sorted(plain.collect()), where


def test_the_sum_of_a_bank_is_exact_during_transfers_splits_and_a_failure(cluster, spark):
    db = martlet.Client([node.url for node in cluster], timeout=WAIT_SECONDS)
    accounts = [f"bank/{number:04}" for number in range(4000)]
    store(db, ((account, '{"balance":100.10}') for account in accounts))
    done, has_ended = [], threading.Event()

    def teller(chance):
        def transfer(tx):
            for account, change in zip(chance.sample(accounts, 2), ("-0.07", "0.07"), strict=True):
                balance = json.loads(tx.get(account).text, parse_float=Decimal)["balance"]
                tx.put(account, as_json({"balance": balance + Decimal(change)}))

        while not has_ended.is_set():
            done.append(db.transact(transfer))

    def sums(change):
        """The cluster changes while the engines read."""
        goal = len(done) + 20
        with martlet.snapshot(db) as shot:
            bank = shot.table("bank", {"balance": "decimal(12,2)"})
            until(lambda: len(done) > goal, "transfers follow the snapshot")
            changing = pool.submit(change)
            yield bank.spark(spark, partitions=4).groupBy().sum("balance").first()[0]
            yield duckdb.from_arrow(bank).sum("balance").fetchall()[0][0]
            yield bank.polars().select(pl.sum("balance")).collect().item()
            changing.result()

    changes = [lambda key=key: cluster.split(key, "kv") for key in accounts[700::1000]]
    with ThreadPoolExecutor(3) as pool:
        tellers = [pool.submit(teller, random.Random(seed)) for seed in range(2)]
        try:
            for change in [*changes, lambda: cluster.leader().kill()]:
                assert list(sums(change)) == [Decimal("400400.00")] * 3
        finally:
            has_ended.set()
    assert [each.result() for each in tellers] == [None] * 2


def test_a_snapshot_outlives_the_hold_of_its_first_read(start, monkeypatch):
    """The clock of the node runs faster. An older snapshot that is closed shows when the newer one
    would have expired without renewals."""
    speed = 20
    (library,) = Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
    with monkeypatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(library))
        patch.setenv("FAKETIME", f"+0 x{speed}")
        node = start()
    monkeypatch.setattr(snapshot, "RENEWAL_SECONDS", snapshot.RENEWAL_SECONDS / speed)
    db = martlet.Client(node.url, timeout=WAIT_SECONDS)
    old, new, _ = (db.put("s/t/1", f'{{"v":{number}}}') for number in range(3))
    with martlet.snapshot(db, at=new) as kept:
        table = kept.table("s/t", {"v": "int64"})
        with martlet.snapshot(db, at=old) as closed:
            expired = closed.table("s/t", {"v": "int64"})

        def has_expired():
            # A read at the version would renew it.
            db.increment("clock")
            return int(node.get("/v1/settings").get("oldest_version", 0)) > old

        until(has_expired, "the closed snapshot expires", patience(300), pause=0.5)
        with pytest.raises(martlet.SnapshotExpired):
            expired.to_table()
        assert table.to_table().to_pylist() == [{"v": 1}]
