"""DuckDB and Polars on tables in Martlet, compared with the same rows in memory."""

import base64
import operator
import random

import duckdb
import martlet
import polars as pl
import pytest
from martlet._analytics import node_source
from tables import SCHEMA, VALUES, as_sql, comparable, random_condition, store, store_random_rows

ROUNDS = [60, pytest.param(600, marks=pytest.mark.long)]


@pytest.fixture
def queries(monkeypatch):
    """The queries that reach the source. A table of 150 rows has three pages, each validated."""
    seen, batches = [], node_source.NodeSource.batches
    monkeypatch.setattr(node_source, "PAGE_ROWS_MAX", 60)

    def validated(source, query):
        seen.append(query)
        for batch in batches(source, query):
            batch.validate(full=True)
            assert batch.schema == query.schema
            yield batch

    monkeypatch.setattr(node_source.NodeSource, "batches", validated)
    return seen


@pytest.fixture
def duck(db):
    """A connection with the table `t` in Martlet, and its copy `copy`."""
    offline = {"autoinstall_known_extensions": False, "autoload_known_extensions": False}
    with duckdb.connect(config=offline) as connection:
        connection.from_arrow(store_random_rows(db, 150)).create("copy")
        connection.register("t", martlet.snapshot(db).table("s/t", SCHEMA))
        yield connection


def pushed(query):
    return [column.name for column in query.columns], [each.parts for each in query.where]


def test_duckdb_pushes_columns_and_conditions(duck, queries):
    where = "n < -1 and name >= 'é' and amount = -0.01 and day > '1969-12-31' and flag is not null"
    duck.sql(f"select id from t where {where}").fetchall()
    columns, conditions = pushed(queries[0])
    assert sorted(columns) == ["amount", "day", "flag", "id", "n", "name"]
    assert sorted(conditions) == [
        ["amount", "eq", "-0.01"],
        ["day", "gt", "1969-12-31"],
        ["flag", "not_null"],
        ["n", "lt", "-1"],
        ["name", "ge", "é"],
    ]


@pytest.mark.parametrize(
    "where, numbers, read",
    [
        ("_key in ('z/290', 'z/007', 'z/007', 'z/none', 'other')", [7, 290], 2),
        ("_key = 'z/001' or _key in ('z/299', 'z/002')", [1, 2, 299], 3),
        ("_key in ('z/001', 'z/299') and v > 1", [299], 2),
        ("_key in ('z/001', 'z/299') and _key < 'z/1'", [1], 1),
        ("_key in ('a', 'zz')", [], 0),
        (f"_key in {tuple(f'z/{n:03}' for n in range(0, 300, 2))}", [*range(0, 300, 2)], 225),
        ("_key >= 'z/05' and _key < 'z/06'", [*range(50, 60)], 10),
        ("_key = 'z/001' or v = 5", [1, 5], 300),
        ("_key not in ('z/000', 'z/001') and v < 3", [2], 300),
    ],
    ids=range(9),
)
def test_duckdb_reads_only_the_listed_keys(db, monkeypatch, where, numbers, read):
    store(db, ((f"z/{number:03}", f'{{"v":{number}}}') for number in range(300)))
    counts, page = [], node_source.NodeSource._page

    def counted(source, body):
        counts.append(db.count(start=decode(body, "start"), end=decode(body, "end")))
        return page(source, body)

    def decode(body, name):
        return base64.urlsafe_b64decode(body[f"{name}_base64"] + "==")

    monkeypatch.setattr(node_source.NodeSource, "_page", counted)
    table = martlet.snapshot(db).table("z", {"v": "int64", "_key": "text"})
    with duckdb.connect() as connection:
        connection.register("z", table)
        rows = connection.sql(f"select v from z where {where}").fetchall()
    assert ([v for (v,) in rows], sum(counts)) == (numbers, read)


@pytest.mark.parametrize("rounds", ROUNDS)
def test_random_queries_of_duckdb(duck, queries, rounds):
    for seed in range(rounds):
        chance = random.Random(seed)
        a, b, c = (as_sql(random_condition(chance)) for _ in range(3))
        where = chance.choice([a, f"{a} and {b}", f"{a} and ({b} or {c})", f"not ({a}) and {b}"])
        name = chance.choice(list(VALUES))
        sql = chance.choice(
            [
                f"select id, {name} from TABLE where {where}",
                f"select count(*) from TABLE where {where}",
                f"select {name}, count(*), sum(amount) from TABLE where {where} group by 1",
                f"select id from TABLE where {name} in (select {name} from TABLE where {where})",
                f"select id, {name} from TABLE where {where} order by {name} desc, id limit 5",
            ]
        )
        found, expected = (
            duck.sql(sql.replace("TABLE", t)).to_arrow_table() for t in ("t", "copy")
        )
        assert comparable(found) == comparable(expected), sql
    assert sum(bool(query.where) for query in queries) > rounds / 4


@pytest.mark.parametrize("rounds", ROUNDS)
def test_random_conditions_of_a_table(db, duck, rounds):
    shot = martlet.snapshot(db)
    for seed in range(rounds):
        chance = random.Random(seed)
        where = [random_condition(chance) for _ in range(chance.randint(1, 2))]
        found = shot.table("s/t", SCHEMA, columns=["id"], where=where).to_table()
        sql = f"select id from copy where {' and '.join(map(as_sql, where))}"
        assert comparable(found) == comparable(duck.sql(sql).to_arrow_table()), sql


def as_expression(condition):
    name, op, *constant = condition
    column = pl.col(name)
    if op == "in":
        return (column == constant[0][0]) | (column == constant[0][1])
    if constant:
        return getattr(operator, op)(column, constant[0])
    return column.is_null() if op == "is_null" else column.is_not_null()


@pytest.mark.filterwarnings("ignore:No key begins")
def test_polars_pushes_columns_and_conditions(db, queries):
    frame = martlet.snapshot(db).table("s/t", SCHEMA).polars()
    assert frame.filter(pl.col("n") < -1, name="a").select("id").collect().shape == (0, 1)
    columns, conditions = pushed(queries[0])
    assert sorted(columns) == ["id", "n", "name"]
    assert sorted(conditions) == [["n", "lt", "-1"], ["name", "eq", "a"]]


@pytest.mark.parametrize("rounds", ROUNDS)
def test_random_queries_of_polars(db, queries, rounds):
    copy = pl.DataFrame(store_random_rows(db, 150)).lazy()
    table = martlet.snapshot(db).table("s/t", SCHEMA).polars()

    def query(frame, chance):
        a, b = (as_expression(random_condition(chance)) for _ in range(2))
        is_even = pl.col("id").map_elements(lambda n: bin(n).endswith("0"), pl.Boolean)
        where = chance.choice([a, a & b, a | b, ~a & b, a & is_even])
        name = chance.choice(list(VALUES))
        return chance.choice(
            [
                frame.filter(where).select("id", name),
                frame.filter(where).select(pl.len()),
                frame.filter(where).head(70),
                frame.head(70).filter(where),
                frame.filter(where).sort(name, "id").head(5),
                frame.join(frame.filter(where), on="n").select("id", "id_right"),
            ]
        ).collect(engine=chance.choice(["in-memory", "streaming"]))

    for seed in range(rounds):
        found, expected = (query(frame, random.Random(seed)).to_arrow() for frame in (table, copy))
        assert comparable(found) == comparable(expected), seed
    assert any(query.where for query in queries)


def test_polars_pushes_lists_prefixes_and_bounds(db, queries):
    store_random_rows(db, 50)
    table = martlet.snapshot(db).table("s/t", SCHEMA, columns=["_key", "n"]).polars()
    copy, key, first = table.collect(), pl.col("_key"), f"s/t/{1:019}"
    for predicate, conditions in [
        (key.is_in([first, "x"]), [["_key", "in", [first, "x"]]]),
        (key.str.starts_with(first[:-1]), [["_key", "prefix", first[:-1]]]),
        (pl.col("n").is_between(0, 7), [["n", "ge", "0"], ["n", "le", "7"]]),
        (pl.col("n").is_in([1, None], nulls_equal=True), []),
        (~key.is_in([first, "x"]), []),
    ]:
        assert table.filter(predicate).collect().equals(copy.filter(predicate))
        assert pushed(queries[-1])[1] == conditions


def test_an_error_on_a_later_page_fails_the_query(db, queries):
    store(db, ((f"s/t/{number:03}", '{"v":1}') for number in range(150)))
    db.put("s/t/149", '{"v":1.5}')
    table = martlet.snapshot(db).table("s/t", {"v": "int64"})
    with pytest.raises(duckdb.Error, match='"s/t/149" has 1.5 in "v"'):
        duckdb.from_arrow(table).sum("v").fetchall()
    with pytest.raises(Exception, match='"s/t/149" has 1.5 in "v"'):
        table.polars().select(pl.sum("v")).collect()


def test_duckdb_1_gets_an_error_instead_of_losing_nan(duck, monkeypatch):
    monkeypatch.setattr(duckdb, "__version__", "1.5.5")
    with pytest.raises(duckdb.Error, match="Upgrade to DuckDB 2"):
        duck.sql("select id from t where ratio < 1").fetchall()


@pytest.mark.parametrize(
    "sql",
    [
        # pingcap/tispark#1753 and #496
        "select count(*), count(n) from TABLE",
        "select count(1), sum(n) from TABLE where id < 0",
        # cognitedata/cdp-spark-datasource#426
        "select id from TABLE where name in (null, 'a', '')",
        "select id from TABLE where name not in (null, 'a')",
        # duckdb/duckdb#8522, #9371 and #12384
        "select id from TABLE where moment >= '1970-01-01 01:00:00.000001+01'",
        "select n from TABLE where n > 0 and moment = '1970-01-01 00:00:00+00' and flag",
        # duckdb/duckdb-python#615
        "select id from TABLE where ratio <= 'nan'::double",
        "select id from TABLE where ratio >= 'nan'::double",
    ],
)
def test_queries_that_other_sources_got_wrong(duck, sql):
    found, expected = (duck.sql(sql.replace("TABLE", t)).to_arrow_table() for t in ("t", "copy"))
    assert comparable(found) == comparable(expected)


def test_frames_that_other_sources_got_wrong(db):
    """pola-rs/polars#21130, #28629 and #25741."""
    copy = pl.DataFrame(store_random_rows(db, 150)).lazy()
    table = martlet.snapshot(db).table("s/t", SCHEMA).polars()
    for query in (
        lambda frame: frame.filter(pl.col("name").str.extract("(a.*)").is_in(["ab"])).select("id"),
        lambda frame: frame.sort("id", descending=True).head(7).select("id"),
        lambda frame: frame.filter(pl.col("n") > 0).select("id").head(7),
    ):
        found, expected = (query(frame).collect(engine="streaming") for frame in (table, copy))
        assert found.height > 0 and found.equals(expected)
