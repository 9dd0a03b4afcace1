"""/v1/query, /v1/ranges and `martlet kv query`, as clients without the package use them."""

import http.client
import json
import random
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from urllib.parse import urlencode

import duckdb
import martlet
import pyarrow as pa
import pytest
from harness import LOOPS, PROGRAM, SMALL, WAIT_SECONDS, Node, clean_environment, send, until
from tables import (
    SCHEMA,
    VALUES,
    as_json,
    as_sql,
    comparable,
    random_condition,
    store,
    store_random_rows,
)

ARROW = "application/vnd.apache.arrow.stream"
COLUMNS = [{"name": name, "type": kind} for name, kind in SCHEMA.items()]
ORDERED = list(VALUES)
N = [{"name": "n", "type": "int64"}]


def post(url, status=200, **body):
    response = send(url, "POST", "/v1/query", body)
    assert response.status == status, response
    return response.json(parse_float=Decimal)


def arrow(url, **body):
    response = send(url, "POST", "/v1/query", body, {"Accept": ARROW})
    assert response.status == 200, response
    table = pa.ipc.open_stream(response.body).read_all()
    table.validate(full=True)
    return table


def stream(url, **parameters):
    response = send(url, "GET", f"/v1/query?{urlencode(parameters, doseq=True)}")
    assert response.status == 200, response
    return [json.loads(line) for line in response.body.splitlines()]


def as_member(condition):
    def text(value):
        return value if isinstance(value, str) else as_json({"": value})[4:-1].strip('"')

    name, op, *rest = condition
    if op == "in":
        return {"column": name, "op": op, "values": [text(each) for each in rest[0]]}
    return {"column": name, "op": op, "value": text(rest[0]) if rest else None}


def test_random_aggregates_over_regions_equal_those_of_duckdb(new_cluster):
    (node,) = cluster = new_cluster(1)
    offline = {"autoinstall_known_extensions": False}
    with martlet.Client(node.url) as db, duckdb.connect(config=offline) as duck:
        duck.from_arrow(store_random_rows(db, 300)).create("copy")
        for number in (40, 41, 200):
            cluster.split(f"s/t/{number:019}", "kv")
        for seed in range(100):
            chance = random.Random(seed)
            where = [random_condition(chance, ORDERED) for _ in range(chance.randint(0, 2))]
            groups = chance.sample(ORDERED, chance.randint(0, 2))
            wanted = [(op, chance.choice(ORDERED)) for op in ("count", "min", "max")]
            wanted.append(("sum", chance.choice(["n", "amount"])))
            found = arrow(
                node.url,
                prefix="s/t/",
                columns=COLUMNS,
                where=[as_member(each) for each in where],
                group_by=groups,
                aggregates=[{"op": "count"}, *({"op": op, "column": name} for op, name in wanted)],
            )
            selected = [*groups, "count(*)", *(f"{op}({name})" for op, name in wanted)]
            sql = f"select {', '.join(selected)} from copy where "
            sql += " and ".join(["true", *map(as_sql, where)]) + " group by all order by all"
            expected = duck.sql(sql).to_arrow_table().rename_columns(found.schema.names)
            assert repr(found.to_pylist()) == repr(expected.cast(found.schema).to_pylist()), sql


def test_rows_in_json_can_be_stored_again(node, db):
    expected = store_random_rows(db, 200)
    columns = ",".join(f"{name}:{kind}" for name, kind in SCHEMA.items())
    response = node.send("GET", f"/v1/query?prefix=s/t/&columns={columns}")
    store(
        db, ((f"copy/{number:03}", line) for number, line in enumerate(response.text.splitlines()))
    )
    found = arrow(node.url, prefix="copy/", columns=COLUMNS)
    assert (response.status, comparable(found)) == (200, comparable(expected))


@pytest.fixture(scope="module")
def long_node(tmp_path_factory):
    """60,000 deleted keys, more than one step passes, and then ten rows."""
    with Node(tmp_path_factory.mktemp("long"), *SMALL) as node:
        with martlet.Client(node.url, timeout=WAIT_SECONDS) as db:
            for first in range(0, 60_000, 5_000):
                db.txn(then=[martlet.Delete(f"t/a{n:05}") for n in range(first, first + 5_000)])
            store(db, ((f"t/b{number}", f'{{"n":{number}}}') for number in range(10)))
        yield node


def test_a_step_ends_within_deleted_keys(long_node):
    first = post(long_node.url, prefix="t/", columns=N)
    assert (first["rows"], first["scanned"]) == ([], 0)
    second = post(long_node.url, prefix="t/", columns=N, cursor=first["next_cursor"], limit=9)
    third = post(long_node.url, columns=N, cursor=second["next_cursor"])
    assert second["rows"] + third["rows"] == [{"n": number} for number in range(10)]
    assert (third["version"], third.get("next_cursor")) == (first["version"], None)
    total = stream(long_node.url, prefix="t/", columns="n:int64", aggregates="count,sum.n")
    assert total == [{"count": 10, "sum_n": 45}]
    where = ["n.gt.2", "n.in.1,3,5,7"]
    rows = stream(long_node.url, prefix="t/", columns="n:int64", where=where, limit=2)
    assert rows == [{"n": 3}, {"n": 5}]


def test_a_late_error_aborts_a_stream_and_an_early_one_has_a_status(long_node):
    with martlet.Client(long_node.url) as db:
        # More than one page of good rows.
        for number in range(40):
            store(db, [(f"u/a{number}", json.dumps({"n": "x" * 250_000}))])
        store(db, [("u/b", '{"n":0}')])
    with pytest.raises(http.client.IncompleteRead):
        stream(long_node.url, prefix="u/", columns="n:text")
    response = long_node.send("GET", "/v1/query?prefix=t/b&columns=n:text")
    assert (response.status, response.json()["key"]) == (422, "t/b0")
    assert long_node.send("HEAD", "/v1/query?prefix=t/b&columns=n:text").status == 200


def command(node, *arguments):
    words = [PROGRAM, "kv", "query", "--url", node.url, *arguments]
    done = subprocess.run(
        words, env=clean_environment(), capture_output=True, text=True, timeout=WAIT_SECONDS
    )
    return done.returncode, done.stdout or done.stderr


def test_the_command_prints_a_table(long_node):
    rows = ["t/", "-c", "n:int64,x:text", "--where", "n.ge.7", "--limit", "2"]
    assert command(long_node, *rows) == (0, "7\t\\N\n8\t\\N\n")
    typed = ["t/", "--where", "n:int64.ge.7", "--where", "n:int64.lt.9", "--limit", "2"]
    assert command(long_node, *typed) == (0, "7\n8\n")
    assert command(long_node, *typed, "-c", "n:int64,x:text") == command(long_node, *rows)
    sums = ["t/b", "-c", "n:decimal(38,30)", "--aggregates", "count,sum.n", "-o", "table"]
    assert command(long_node, *sums) == (0, f"COUNT  SUM_N\n10     45.{'0' * 30}\n")
    status, text = command(long_node, "t/", "-c", "n:text")
    assert status != 0 and '"t/b0" has 0 in "n", which is no text' in text
    status, text = command(long_node, "t/", "-c", "amount:int64", "--where", "amonut.eq.1")
    assert status == 64 and "Did you mean amount?" in text


def test_large_rows_end_a_page_and_many_groups_are_refused(node, db):
    for number in range(3):
        db.put(f"large/{number}", json.dumps({"t": "x" * (3 << 20)}))
    page = post(node.url, prefix="large/", columns=[{"name": "t", "type": "text"}])
    assert (len(page["rows"]), "next_cursor" in page) == (2, True)
    assert len(stream(node.url, prefix="large/", columns="t:text")) == 3
    store(db, ((f"many/{number}", "") for number in range(10_001)))
    assert post(node.url, 422, prefix="many/", group_by=["_key"])["code"] == "too_many_groups"


def test_slow_queries_wait_and_leave_threads_to_other_reads(start):
    node = start("--enable-failpoints")
    node.finish_first_searches()
    db, point = martlet.Client(node.url), "/v1/debug/failpoints/read.end"
    body = {"group_by": ["_key"], "at": str(db.put("k", ""))}
    assert post(node.url, **body)["rows"] == [{"_key": "k"}]
    with ThreadPoolExecutor(33) as pool:
        try:
            # The first steps keep all places of long reads.
            places = max(2, LOOPS)
            earlier = node.succeed("PUT", point, {"actions": f"{places}*pause->off"})["hits"]
            queries = [pool.submit(node.send, "POST", "/v1/query", body) for _ in range(33)]
            until(lambda: node.get(point)["hits"] == earlier + places, "these steps have stopped")
            until(lambda: len(node.get("/v1/requests")["requests"]) >= 33, "all have arrived")
            assert db.count("k") == 1
            assert [each.result().status for each in queries if each.done()] == []
        finally:
            node.send("DELETE", point)
    assert [each.result().status for each in queries] == [200] * 33
    post(node.url, **body)


def test_queries_and_ranges_need_the_right_to_read_their_keys(start):
    node = start()
    admin = node.succeed("PUT", "/v1/tokens/admin", {"role": "admin"})["secret"]
    rights = [{"space": "kv", "prefix": "r/", "read": True}]
    rights.append({"space": "kv", "prefix": "w/", "write": True})

    def status(method, path, body=None, secret=""):
        return send(node.url, method, path, body, secret=secret).status

    assert status("GET", "/v1/ranges?prefix=r/") == 401
    assert status("PUT", "/v1/tokens/anonymous", {"rights": rights}, admin) == 201
    for prefix, expected in ("r/", 200), ("r", 403), ("w/", 403), ("", 403):
        assert status("GET", f"/v1/columns?prefix={prefix}") == expected
        assert status("GET", f"/v1/ranges?prefix={prefix}") == expected
        assert status("GET", f"/v1/query?prefix={prefix}&select=_key") == expected
        assert status("HEAD", f"/v1/query?prefix={prefix}&aggregates=count") == expected
        assert status("POST", "/v1/query", {"prefix": prefix, "select": []}) == expected


SHAPES = {
    "padded": lambda number: f"{number:019}",
    "random": lambda number: random.Random(number).randbytes(8).hex(),
    "skewed": lambda number: f"{'a' * 200}/{number:04}" if number % 50 else f"z{number:0204}",
}


def parts_of(node, db, prefix, count):
    """The number of keys in each part."""
    parts = node.get(f"/v1/ranges?prefix={prefix}/&count={count}")["ranges"]
    starts, ends = ([part[name] for part in parts] for name in ("start", "end"))
    assert [f"{prefix}/", *ends] == [*starts, f"{prefix}0"]
    return [db.count(start=part["start"], end=part["end"]) for part in parts]


@pytest.mark.parametrize("shape", SHAPES)
def test_ranges_cover_a_prefix_in_equal_parts(node, db, shape):
    store(db, ((f"{shape}/{SHAPES[shape](number)}", "") for number in range(3000)))
    sizes = parts_of(node, db, shape, 5)
    assert len(sizes) == 5 and all(590 <= size <= 610 for size in sizes), sizes
    assert parts_of(node, db, "empty", 5) == [0]


def test_ranges_weigh_tables_memtables_and_regions_alike(new_cluster):
    (node,) = cluster = new_cluster(1)
    db, chance = martlet.Client(node.url, timeout=WAIT_SECONDS), random.Random(1)

    def fill(numbers):
        # LZ4 and ZSTD shrink these values alike, so the level of a table does not matter.
        store(db, ((f"t/{n:04}", chance.randbytes(750) + b" " * 2250) for n in numbers))

    def flush():
        # A node that stops writes its memtables into tables.
        node.stop()
        node.start()

    def expect_equal_parts():
        sizes = parts_of(node, db, "t", 8)
        assert len(sizes) == 8 and all(400 <= size <= 600 for size in sizes), sizes
        assert sum(sizes[:2]) == 1000

    fill(range(2000))
    cluster.split("t/1000", "kv")
    flush()
    fill(range(2000, 4000))
    expect_equal_parts()
    flush()
    expect_equal_parts()


def test_the_sum_of_a_bank_is_exact_on_every_node_during_transfers_splits_and_a_failure(cluster):
    db = martlet.Client([node.url for node in cluster], timeout=WAIT_SECONDS)
    accounts = [f"bank/{number:03}" for number in range(400)]
    store(db, ((account, '{"n":100}') for account in accounts))
    done, has_ended = [], threading.Event()

    def teller(chance):
        def transfer(tx):
            for account, change in zip(chance.sample(accounts, 2), (-7, 7), strict=True):
                tx.put(account, json.dumps({"n": json.loads(tx.get(account).text)["n"] + change}))

        while not has_ended.is_set():
            done.append(db.transact(transfer))

    def is_exact(node):
        target = "/v1/query?prefix=bank/&columns=n:int64&aggregates=count,sum.n"
        total = node.send("GET", target)
        assert total.status == 503 or total.json() == {"count": 400, "sum_n": 40_000}
        return total.status == 200

    def sum_during_split(key):
        splitting, goal = pool.submit(cluster.split, key, "kv"), len(done) + 10
        until(
            lambda: all(map(is_exact, cluster)) and splitting.done() and len(done) > goal,
            "the region has split, and transfers have followed",
        )
        splitting.result()

    with ThreadPoolExecutor(3) as pool:
        tellers = [pool.submit(teller, random.Random(seed)) for seed in range(2)]
        try:
            for key in accounts[70::100]:
                sum_during_split(key)
            first = cluster.leader()
            first.kill()
            others = [node for node in cluster if node is not first]
            until(lambda: all(map(is_exact, others)), "the other nodes answer")
        finally:
            has_ended.set()
    assert [each.result() for each in tellers] == [None] * 2
