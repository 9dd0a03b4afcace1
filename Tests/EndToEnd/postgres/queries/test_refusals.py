"""What is not supported is refused with its SQLSTATE, and changes nothing."""

import os

import pytest
from sessions import VERSION

WRITE = "INSERT INTO t (id) VALUES (2)"
UNSUPPORTED = [
    "EXPLAIN ANALYZE CREATE TABLE n AS SELECT 1",
    "CREATE TABLE n (a int) PARTITION BY RANGE (a)",
    "CREATE TABLE n () INHERITS (t)",
    "CREATE TABLE public.n () INHERITS (t)",
    "ALTER TABLE t SET SCHEMA public",
    "CREATE INDEX ON t (v); ALTER TABLE t ALTER v TYPE int[] USING ARRAY[v]",
    "ALTER TABLE t ADD EXCLUDE (v WITH =)",
    "ALTER TABLE t ADD UNIQUE (v) DEFERRABLE",
    "CREATE TABLE n (a int PRIMARY KEY INITIALLY DEFERRED)",
    "ALTER TABLE t ENABLE ROW LEVEL SECURITY",
    "CREATE TEMP TABLE x (a int UNIQUE DEFERRABLE); CREATE TABLE n (LIKE x INCLUDING INDEXES)",
    "ALTER TABLE t ADD FOREIGN KEY (v) REFERENCES public.local (id)",
    "CREATE TABLE n (a numeric PRIMARY KEY, b int REFERENCES n)",
    "CREATE TABLE n (a timestamptz PRIMARY KEY, b timestamp REFERENCES n)",
    "CREATE TABLE n (a int REFERENCES t); ALTER TABLE t ALTER id TYPE numeric",
    "CREATE FUNCTION f(int) RETURNS bool IMMUTABLE RETURN true; CREATE INDEX ON t (v) WHERE f(v)",
    "CREATE INDEX ON t (v) WHERE t IS NULL",
    "CREATE UNIQUE INDEX ON t ((ARRAY[v]))",
    "CREATE FUNCTION f(int) RETURNS int IMMUTABLE RETURN $1; CREATE UNIQUE INDEX ON t (f(v))",
    "CREATE TYPE e AS ENUM ('a'); CREATE TABLE n (a e); CREATE UNIQUE INDEX ON n (coalesce(a,'a'))",
    "CREATE UNIQUE INDEX ON t (list)",
    "CREATE UNIQUE INDEX ON t (document)",
    "CREATE TABLE n (a varchar); CREATE UNIQUE INDEX ON n (a bpchar_ops)",
    "CREATE COLLATION c (provider = icu, locale = 'und', deterministic = false);"
    "CREATE TABLE n (a text); CREATE UNIQUE INDEX ON n (a COLLATE c)",
    "CREATE UNIQUE INDEX ON t USING gin (document)",
    "CREATE TABLE n (a interval UNIQUE)",
    "CREATE SEQUENCE n CYCLE",
    "CREATE SEQUENCE n OWNED BY t.id",
    "ALTER SEQUENCE t_id_seq CYCLE",
    "CREATE TABLE n (a int GENERATED ALWAYS AS IDENTITY (CYCLE))",
    "SELECT ctid FROM t",
    "UPDATE t SET v = 2 RETURNING xmax",
    f"{WRITE} RETURNING xmin",
    f"{WRITE} RETURNING (SELECT xmax FROM t)",
    f"{WRITE} ON CONFLICT (id) DO UPDATE SET v = 2 WHERE t.xmax = 0",
    "SELECT tableoid FROM t_id_seq",
    "TABLE t_id_seq FOR UPDATE",
    "CREATE FUNCTION f() RETURNS SETOF bool STABLE LANGUAGE sql "
    "AS 'SELECT is_called FROM t_id_seq'; SELECT * FROM f()",
    "DELETE FROM t WHERE ctid = '(0,1)'",
    "BEGIN; LOCK TABLE t; PREPARE TRANSACTION 'p'",
    f"BEGIN; {WRITE}; PREPARE TRANSACTION 'p'",
    f"BEGIN; {WRITE}; INSERT INTO public.local VALUES (1)",
    f"BEGIN; INSERT INTO public.local VALUES (1); {WRITE}; COMMIT",
    f"BEGIN; {WRITE}; TRUNCATE public.local",
    f"WITH w AS ({WRITE} RETURNING id) INSERT INTO public.local TABLE w",
    f"WITH w AS (INSERT INTO public.local VALUES (1)) {WRITE}",
    "TRUNCATE t, public.local",
    f"BEGIN; {WRITE}; CREATE TABLE public.n AS SELECT 1; COMMIT",
    f"BEGIN; CREATE TABLE public.n AS SELECT 1; {WRITE}; COMMIT",
    f"EXPLAIN ANALYZE CREATE TABLE public.n AS WITH w AS ({WRITE} RETURNING id) TABLE w",
    f"BEGIN; CREATE MATERIALIZED VIEW n AS TABLE t WITH NO DATA; {WRITE}; "
    "REFRESH MATERIALIZED VIEW n",
]
if VERSION >= 17:
    UNSUPPORTED += ["ALTER TABLE t ALTER v SET EXPRESSION AS (1)"]
if VERSION >= 18:
    UNSUPPORTED += [
        "ALTER TABLE t ADD g int GENERATED ALWAYS AS (v + 1)",
        "ALTER TABLE t ADD NOT NULL v NOT VALID",
        "ALTER TABLE t ADD CHECK (v > 0) NOT ENFORCED",
        "CREATE TABLE n (a int CHECK (a > 0) NOT ENFORCED)",
        "CREATE TABLE n (a int REFERENCES t NOT ENFORCED)",
        "CREATE TABLE n (a int, FOREIGN KEY (a) REFERENCES t NOT ENFORCED)",
        "CREATE TABLE n (a int REFERENCES t); ALTER TABLE n ALTER CONSTRAINT n_a_fkey NOT ENFORCED",
        "CREATE TABLE n (a int, b int, UNIQUE (a, b WITHOUT OVERLAPS))",
        "CREATE TABLE n (a int, b int, FOREIGN KEY (a, PERIOD b) REFERENCES t)",
        f"{WRITE} ON CONFLICT (id) DO UPDATE SET v = 2 RETURNING old.v",
    ]


@pytest.fixture
def table(sql):
    """The table `t`, which has to be the same after the test."""
    sql.run("CREATE TABLE IF NOT EXISTS public.local (id int)")
    sql.run("CREATE TABLE t (id serial PRIMARY KEY, v int, list int[], document jsonb)")
    sql.run("INSERT INTO t (v) VALUES (1)")
    yield
    sql.run("ROLLBACK")
    sql.run("CALL martlet.refresh(current_schema)")
    assert sql.run("TABLE t") == [("1", "1", None, None)]
    assert sql.run("TABLE public.local") == []
    assert sql.run("SELECT to_regclass('n'), to_regclass('public.n')") == [(None, None)]


@pytest.mark.parametrize("statement", UNSUPPORTED)
def test_refusal_with_a_hint(sql, table, statement):
    error = sql.error(statement)
    assert error.state == "0A000", error
    assert error.hint


@pytest.mark.parametrize(
    ("statement", "state"),
    [
        ("MERGE INTO t USING (SELECT 1) s ON true WHEN MATCHED THEN DELETE", "0A000"),
        ("INSERT INTO t (id) SELECT generate_series(2, 100002)", "54000"),
        ("CREATE TABLE public.n (a int REFERENCES t)", "42809"),
        ("CREATE TABLE n (a int REFERENCES t NOT DEFERRABLE INITIALLY DEFERRED)", "42601"),
        ("CREATE TABLE n (a int REFERENCES t DEFERRABLE NOT DEFERRABLE)", "42601"),
        (
            "CREATE TABLE n (a int GENERATED ALWAYS AS (1) STORED REFERENCES t ON UPDATE CASCADE)",
            "42601",
        ),
    ],
)
def test_other_refusal(sql, table, statement, state):
    assert sql.error(statement).state == state


def test_clause_without_an_effect_gets_a_warning(sql, table):
    for statement in [
        "CREATE UNLOGGED TABLE n (a serial)",
        "CREATE UNLOGGED SEQUENCE n",
        "CREATE TABLE n WITH (fillfactor = 50) AS SELECT 1",
        "CREATE TABLE n (a text COMPRESSION pglz)",
        "ALTER TABLE t SET (fillfactor = 50)",
        "ALTER TABLE t ALTER document SET STORAGE EXTERNAL",
        "ALTER TABLE t ALTER document SET COMPRESSION pglz",
        "ALTER TABLE t SET TABLESPACE pg_default",
        "ALTER TABLE t SET UNLOGGED",
        "ALTER TABLE t CLUSTER ON t_pkey",
        "ALTER TABLE t REPLICA IDENTITY FULL",
        "ALTER TABLE t DISABLE ROW LEVEL SECURITY",
        "ALTER TABLE t ADD UNIQUE (v) INCLUDE (id)",
        "CREATE INDEX ON t (v int4_ops)",
        "CREATE INDEX ON t (v) TABLESPACE pg_default",
        "COMMENT ON INDEX t_pkey IS 'text'",
    ]:
        sql.notices.clear()
        sql.run(f"BEGIN; {statement}; ROLLBACK")
        assert ["Martlet ignores" in notice for notice in sql.notices] == [True], statement


def test_function_in_a_parallel_worker_does_not_miss_writes(sql, table):
    sql.run(
        "CREATE FUNCTION total() RETURNS bigint LANGUAGE plpgsql STABLE PARALLEL SAFE "
        "AS 'BEGIN RETURN (SELECT count(*) FROM t); END'"
    )
    setting = "force_parallel_mode" if VERSION == 15 else "debug_parallel_query"
    sql.run(f"BEGIN; {WRITE}; SET LOCAL {setting} = on")
    assert sql.error("SELECT total()").state == "0A000"


@pytest.mark.parametrize(
    ("change", "state"), [("v TYPE varchar(3)", "22001"), ("n TYPE numeric(6,1)", "22003")]
)
def test_change_of_type_neither_cuts_nor_rounds(sql, change, state):
    sql.run("CREATE TABLE t (v varchar(5) UNIQUE, n numeric(6,2))")
    sql.run("INSERT INTO t VALUES ('ab   ', 1.25)")
    assert sql.error(f"ALTER TABLE t ALTER {change}").state == state


def test_two_lists_of_urls_count_as_two_clusters(sql, schema, table):
    url = os.environ["MARTLET_URL"]
    sql.run(f"CALL martlet.attach('far_{schema}', '{url},{url}')")
    sql.run(f"CREATE TABLE far_{schema}.t (id int)")
    assert sql.error(f"INSERT INTO far_{schema}.t SELECT id FROM t").state == "0A000"


def test_local_tables_can_be_read_and_temporary_ones_written(sql, table):
    sql.run("BEGIN; CREATE TEMP TABLE kept AS TABLE t; DELETE FROM t; TABLE public.local")
    sql.run("UPDATE kept SET v = 1; INSERT INTO t TABLE kept; COMMIT")
