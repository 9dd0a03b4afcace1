"""Seeded random statements give the same rows and errors as on a local table."""

import random

import pytest
from harness import verdict
from sessions import Session

TABLE = """CREATE TABLE t (
    a int, b bigint, small smallint CHECK (small <> 13), price numeric(8,2), name varchar(8),
    code char(3), day date, moment timestamptz, flag bool NOT NULL DEFAULT false,
    ratio float8, data bytea, document jsonb, tag text UNIQUE, PRIMARY KEY (a, b))"""
TALLY = "CREATE TABLE tally (a int PRIMARY KEY, n bigint)"
COMMON = {
    "a": "-2 -1 0 1 2 3 2147483647",
    "b": "-9223372036854775807 -10 -9 0 1 2 9 10 11 100 9223372036854775807",
    "small": "-32768 -1 0 1 2 7 32767",
    "price": "-0.01 0 0.10 1.5 2.00 999999.99",
    "name": "'' 'a' 'A' 'ab' 'a/b' 'a~2Fb' 'é' 'a%' 'a_' '~' E'a\\x20'",
    "code": "'' 'x' 'xy' 'xyz' E'x\\x20'",
    "day": "'0001-01-01' '1999-12-31' '2000-01-01' '2026-02-28' '9999-12-31'",
    "moment": "'1969-12-31T23:59:59.999999Z' '2000-01-01T01:00+01' '2026-01-02T03:04:05.12Z'",
    "flag": "true false",
    "ratio": "-1.5 0 0.25 1e300 'NaN' 'Infinity'",
    "data": "'' '\\x00' '\\x00ff' '\\x2f' '\\xff'",
    "document": "'null' '1.0' '{\"a\":[1,null]}' '\"x\"'",
    "tag": " ".join(f"'t{number}'" for number in range(40)),
}
# The nodes cannot compare these. A third of the seeds stores them; all use them in conditions.
RARE = {"price": "'NaN'", "day": "'infinity' '10000-01-01'", "moment": "'-infinity'"}
CONSTANTS = {"a": "1.5 5000000000", "small": "40000", "price": "0.005 1e30", "code": "'xyzw'"}
INDEXABLE = [column for column in COMMON if column != "document"]
PLAIN = [column for column in COMMON if column not in ("a", "b", "tag", "flag")]
NUMBERS = ["a", "b", "small", "price"]


class Statements:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.stores_rare = seed % 3 == 0

    def pick(self, *choices):
        return self.random.choice(choices)

    def value(self, column):
        if column not in ("a", "b", "flag") and self.random.random() < 0.15:
            return "NULL"
        rare = RARE.get(column, "") if self.stores_rare else ""
        return self.pick(*f"{COMMON[column]} {rare}".split())

    def constant(self, column):
        unusual = f"NULL {RARE.get(column, '')} {CONSTANTS.get(column, '')}".split()
        return self.pick(*unusual) if self.random.random() < 0.1 else self.value(column)

    def condition(self):
        column = self.pick("a", "a", "b", *COMMON)
        first, second = self.constant(column), self.constant(column)
        comparison = self.pick("=", "=", "<", "<=", ">", ">=", "<>")
        return self.pick(
            *[f"{column} {comparison} {first}"] * 5,
            f"{first} {comparison} {column}",
            f"{column} IN ({first}, {second})",
            f"{column} NOT IN ({first}, {second})",
            f"{column} BETWEEN {first} AND {second}",
            f"{column} IS {self.pick('', 'NOT')} NULL",
            f"({column} = {first} OR flag)",
            self.pick("flag", "NOT flag", "name LIKE 'a%'", "name LIKE 'a_%'", "code LIKE 'x%'"),
            f"b {comparison} (SELECT max(small) FROM t)",
        )

    def where(self, least=0):
        count = self.random.randint(least, 2)
        return " AND ".join(self.condition() for _ in range(count)) or "true"

    def key(self):
        return f"a = {self.value('a')} AND b = {self.value('b')}"

    def row(self):
        return f"({', '.join(map(self.value, COMMON))})"

    def aggregate(self):
        return self.pick(
            "count(*)",
            f"count({self.pick(*COMMON)})",
            f"{self.pick('sum', 'avg')}({self.pick(*NUMBERS)})",
            f"{self.pick('min', 'max')}({self.pick(*NUMBERS, 'day', 'moment', 'name')})",
            f"sum({self.pick(*NUMBERS)}) + count(*)",
            self.pick("count(DISTINCT a)", "sum(a) FILTER (WHERE flag)", "count(*)", "count(*)"),
        )

    def query(self):
        columns = ", ".join(self.random.sample(list(COMMON), 3))
        groups = ", ".join(self.random.sample(INDEXABLE, self.pick(1, 1, 2)))
        direction = self.pick("", "DESC")
        order = f"{self.pick('a', 'a', 'b', 'day', 'small')} {direction}, a {direction}, b"
        joined = self.pick(*INDEXABLE)
        return self.pick(
            f"SELECT * FROM t WHERE {self.where()}",
            f"SELECT {columns} FROM t WHERE {self.where(1)}",
            f"SELECT {columns} FROM t WHERE {self.where()} ORDER BY {order} {direction} LIMIT 3",
            f"SELECT {self.aggregate()}, {self.aggregate()} FROM t WHERE {self.where()}",
            f"SELECT {groups}, {self.aggregate()} FROM t WHERE {self.where()} GROUP BY {groups}"
            + self.pick("", " HAVING count(*) > 1"),
            f"SELECT x.a, x.b, y.a, y.b FROM (SELECT * FROM t WHERE {self.where(1)}) x "
            f"{self.pick('', 'LEFT')} JOIN t y USING ({joined})",
            f"SELECT a, b, (SELECT {self.aggregate()} FROM t WHERE {joined} = x.{joined}) "
            f"FROM t x WHERE {self.key()} OR small = 7",
            f"SELECT a, b FROM t WHERE {self.where(1)} FOR UPDATE",
        )

    def write(self):
        """Which row of several violates a constraint first is not defined, so only one can."""
        column = self.pick(*PLAIN)
        target = self.pick("(a, b)", "(tag)", "ON CONSTRAINT t_pkey")
        unique = self.pick("a", "b", "tag")
        statement = self.pick(
            f"INSERT INTO t VALUES {self.row()}",
            f"INSERT INTO t VALUES {self.row()}, {self.row()}, {self.row()} ON CONFLICT DO NOTHING",
            f"INSERT INTO t VALUES {self.row()} ON CONFLICT {target} "
            f"DO UPDATE SET {column} = excluded.{column} WHERE t.flag OR excluded.flag",
            f"UPDATE t SET {column} = {self.value(column)} WHERE {self.where(1)}",
            f"UPDATE t SET {unique} = {self.value(unique)} WHERE {self.key()}",
            f"UPDATE t SET {self.pick('small = 13', 'flag = NULL')} WHERE {self.key()}",
            f"DELETE FROM t WHERE {self.condition()} AND {self.where(1)} AND b > 0",
        )
        return f"{statement} RETURNING *"

    def write_in_with(self):
        """Each table has one write, because the order of two is not defined."""
        upsert = "INSERT INTO tally SELECT a, count(*) FROM w GROUP BY a ON CONFLICT"
        second = self.pick(
            f"{upsert} DO NOTHING",
            f"{upsert} (a) DO UPDATE SET n = tally.n + excluded.n",
            "UPDATE tally SET n = n + 1 WHERE a IN (SELECT a FROM w)",
            "UPDATE tally SET n = n + 1",
            "DELETE FROM tally USING w WHERE tally.a = w.a",
        )
        return f"WITH w AS ({self.write()})" + self.pick(
            *[f" {second} RETURNING tally.*"] * 2,
            f", v AS ({second} RETURNING n) SELECT n, (SELECT count(*) FROM t) FROM v",
            " SELECT * FROM w LEFT JOIN t USING (a, b)",
        )

    def control(self):
        index = f"i{self.pick(1, 2, 3)}"
        columns = ", ".join(self.random.sample(INDEXABLE, self.pick(1, 2)))
        return self.pick(
            f"BEGIN ISOLATION LEVEL {self.pick('READ COMMITTED', 'SERIALIZABLE')}; SAVEPOINT s",
            *["COMMIT", "COMMIT", "ROLLBACK", "SAVEPOINT s", "ROLLBACK TO s", "ANALYZE t"],
            f"CREATE INDEX {index} ON t ({columns})",
            f"DROP INDEX {index}",
        )

    def next(self):
        kinds = [self.query, self.write, self.write_in_with, self.control]
        return self.random.choices(kinds, [6, 2, 2, 1])[0]()


@verdict()
def compare(sql, schema, seed, count, after_filling=lambda: None):
    def both(statement):
        outcomes = [session.outcome(statement) for session in (sql, local)]
        if "ORDER BY" not in statement:
            outcomes = [o if isinstance(o, str) else sorted(o, key=repr) for o in outcomes]
        assert outcomes[0] == outcomes[1], statement
        return outcomes[0]

    statements, answered = Statements(seed), 0
    with Session() as local:
        local.run(f"CREATE SCHEMA local_{schema}; SET search_path = local_{schema}")
        both(f"{TABLE}; {TALLY}")
        rows = ", ".join(statements.row() for _ in range(80))
        assert both(f"INSERT INTO t VALUES {rows} ON CONFLICT DO NOTHING") == []
        after_filling()
        for _ in range(count):
            outcome = both(statements.next())
            if isinstance(outcome, str):
                both("ROLLBACK TO s")
            else:
                answered += bool(outcome)
        both("COMMIT")
        both("TABLE t")
        both("TABLE tally")
    assert sql.run("SELECT martlet.check('t')") == []
    assert answered > count / 4


@pytest.mark.parametrize(
    "seed", [0, 1, 2, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(3, 40))]
)
def test_one_region(sql, schema, seed):
    compare(sql, schema, seed, 300)


def test_several_regions(new_cluster, schema):
    def split_table():
        for border in (".tables/", "t.tag_key/t2", "t/", f"t/{0:019}/{2:019}", f"t/{2:019}"):
            cluster.split(f"{schema}/{border}", "kv")

    (node,) = cluster = new_cluster(1)
    with Session() as sql:
        sql.attach(schema, node.url)
        compare(sql, schema, 100, 300, split_table)
