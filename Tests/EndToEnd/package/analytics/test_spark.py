"""A short run with Spark in one process."""

import json
from datetime import datetime
from decimal import Decimal

import martlet
import martlet.spark
import pytest
from harness.pages import blocks
from open_txns import largest, ok
from tables import SCHEMA, comparable, describe, spark_session, store, store_random_rows


@pytest.fixture(scope="module")
def spark(tmp_path_factory):
    with spark_session("local[2]", tmp_path_factory.mktemp("spark")) as session:
        martlet.spark.register(session)
        yield session


def test_the_examples_of_the_manual(node, spark, capsys):
    program = "".join(blocks("tables/analytics.md", "python"))
    exec(program.replace("http://127.0.0.1:7171", node.url), {})
    assert capsys.readouterr().out == "".join(blocks("tables/analytics.md", "text"))


def test_all_types_are_read_in_parallel_and_written_back(db, spark):
    expected = store_random_rows(db, 2000)
    describe(db, "w", SCHEMA, ["id"])
    with martlet.snapshot(db) as shot:
        frame = shot.table("s/t", SCHEMA).spark(spark, partitions=2)
        db.delete_range("s/t/")
        assert frame.rdd.getNumPartitions() == 2
        frame.write.format("martlet").options(url=db.url, table="s/w").mode("append").save()
    assert comparable(martlet.snapshot(db).table("s/w").to_table()) == comparable(expected)


def test_written_values_equal_the_json_of_spark_and_need_no_schema(db, spark):
    frame = spark.sql(
        """select 1 id, 0.1f small, 1e300d large, float('nan') nan, 1.50 amount, x'ff' blob,
        timestamp'2026-01-02 03:04:05' zoned, timestamp_ntz'2026-01-02 03:04:05.12' local,
        date'2026-01-02' day, string(null) absent, array(0.3f, null) list,
        map('a', map(1, true), 'b', null) pairs, parse_json('{"a":[1.5,null]}') variant,
        named_struct('name', 'é', 'absent', int(null), 'pairs', array(map('x', 1.1f))) user"""
    )
    options = {"url": db.url, "table": "w", "separator": ":"}
    frame.write.format("martlet").options(**options, key="id").mode("append").save()
    (own,) = frame.selectExpr("to_json(struct(*))").first()
    written = db.get(f"w:{1:019}").text
    assert json.loads(written, parse_float=Decimal) == json.loads(own, parse_float=Decimal)
    again = spark.read.format("martlet").options(**options).load().select("`user.name`", "local")
    assert again.collect() == [("é", datetime(2026, 1, 2, 3, 4, 5, 120000))]


def test_a_copy_keeps_the_columns_that_arrive_as_text(db, spark):
    values = [
        '{"id":1,"any":{"a":[1e400,null]},"n":1.23456789012345678901234567890123456789012}',
        '{"id":2,"any":"7","n":"NaN"}',
        '{"id":3}',
    ]
    store(db, ((f"t/{number}", value) for number, value in enumerate(values)))
    with martlet.snapshot(db) as shot:
        frame = shot.table("t", {"id": "int64", "any": "json", "n": "decimal"}).spark(spark)
        changed = frame.where("id = 2").selectExpr("id", "concat('is ', any) as any")
        for name, rows in {"copy": frame.repartition(1), "changed": changed}.items():
            writer = rows.write.format("martlet").mode("append")
            writer.options(url=db.url, table=name, key="id").save()
    assert [entry.text for entry in db.scan("copy/")] == values
    assert [entry.json() for entry in db.scan("changed/")] == [{"id": 2, "any": 'is "7"'}]


def test_only_a_job_without_a_secret_uses_the_token_of_its_process(tmp_path, monkeypatch):
    (tmp_path / "own.token").write_text("own")
    monkeypatch.setenv("MARTLET_TOKEN_FILE", str(tmp_path / "own.token"))
    assert martlet.spark._client({"table": "t"}, ()).authorization == "Bearer own"
    for missing in None, "":
        job = martlet.spark._client({"table": "t", "authorization_secret": missing}, ())
        assert job.authorization is martlet.spark._shuffled(job).authorization is None


def test_a_loaded_frame_keeps_its_version_and_forgets_its_filters(db, spark):
    store(db, ((f"s/t/{number}", f'{{"x":{number}}}') for number in range(5)))
    options = {"url": db.url, "table": "s/t", "schema": json.dumps({"x": "int64"})}
    frame = spark.read.format("martlet").options(**options).load()
    db.delete_range("s/t/")
    assert frame.where("x = 1").union(frame.where("x = 2")).collect() == [(1,), (2,)]
    assert frame.count() == 5


def test_mistakes_fail_the_job(db, spark):
    db.put("s/t/wrong", '{"x":1.5}')
    with martlet.snapshot(db) as shot:
        frame = shot.table("s/t", {"x": "int64"}).spark(spark)
        with pytest.raises(Exception, match='"s/t/wrong" has 1.5 in "x"'):
            frame.collect()
    with pytest.raises(Exception, match="'were' is no option"):
        spark.read.format("martlet").options(url=db.url, table="s/t", were="x.eq.1").load()
    with pytest.raises(Exception, match='Use mode."append"'):
        frame.write.format("martlet").options(url=db.url, table="s/w").mode("overwrite").save()


def test_a_stream_has_the_table_and_then_each_change_once_across_a_restart(db, spark, tmp_path):
    options = {"url": db.url, "table": "s/t", "schema": json.dumps({"x": "int64"})}

    def follow():
        """Runs until it has all changes so far, and returns all rows that were ever written."""
        stream = spark.readStream.format("martlet-changes").options(**options).load()
        writer = stream.writeStream.option("checkpointLocation", str(tmp_path / "checkpoint"))
        running = writer.format("parquet").start(str(tmp_path / "rows"))
        try:
            running.processAllAvailable()
        finally:
            running.stop()
        return sorted(map(tuple, spark.read.parquet(str(tmp_path / "rows")).collect()), key=str)

    db.put("s/t/a", '{"x":0}')
    expected = [(1, "s/t/a", db.put("s/t/a", '{"x":1}'), "put")]
    assert follow() == expected
    expected.append((2, "s/t/b", db.put("s/t/b", '{"x":2}'), "put"))
    db.put("s/other", "no row")
    expected.append((None, "s/t/a", db.delete("s/t/a"), "delete"))
    assert follow() == expected


@pytest.mark.long
def test_a_stream_gets_past_the_largest_commit(new_cluster, spark, tmp_path):
    cluster = new_cluster(1)
    cluster.succeed("PUT", "/v1/kv/big/before", {})
    options = {"url": cluster[0].url, "table": "big", "schema": json.dumps({"x": "text"})}
    stream = spark.readStream.format("martlet-changes").options(**options).load()
    writer = stream.writeStream.option("checkpointLocation", str(tmp_path / "checkpoint"))
    running = writer.format("parquet").start(str(tmp_path / "rows"))
    try:
        running.processAllAvailable()
        ok(largest(cluster).commit(timeout_ms=120_000))
        cluster.succeed("PUT", "/v1/kv/big/after", {})
        running.processAllAvailable()
    finally:
        running.stop()
    assert spark.read.parquet(str(tmp_path / "rows")).count() == 100_002


def test_a_task_follows_the_token_file_of_its_job(new_cluster, tmp_path):
    cluster, file = new_cluster(1, tokens=True), tmp_path / "job.token"
    cluster.command("token", "create", "job", "--role", "admin", "--file", file)
    task = martlet.spark._shuffled(martlet.Client(cluster[0].url, token_file=file))
    cluster.command("token", "rotate", "job", "--file", file)
    assert task.increment("n") == 1
