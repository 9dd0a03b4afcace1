"""An upsert of many rows reads and locks them together, and still waits like one of local rows."""

import random
from concurrent.futures import ThreadPoolExecutor

import pytest
from relay import count_requests
from sessions import REFRESH, Session, holders

ADD = "DO UPDATE SET n = t.n + 1"
TOUCH = "IF NEW.n IS DISTINCT FROM OLD.n THEN NEW.at := clock_timestamp(); END IF"


@pytest.fixture(autouse=True)
def table(sql, other):
    """It has the odd numbers up to 99."""
    sql.run("CREATE TABLE t (id int PRIMARY KEY, code int UNIQUE, n int DEFAULT 0, at timestamptz)")
    sql.run("INSERT INTO t SELECT i, i FROM generate_series(1, 100, 2) i")
    other.run(REFRESH)


def upsert(action, last=100):
    return f"INSERT INTO t SELECT i, i FROM generate_series(1, {last}) i ON CONFLICT {action}"


def add_trigger(sql, body):
    sql.run(
        "CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql "
        f"AS $$ BEGIN {body}; RETURN NEW; END $$;"
        "CREATE TRIGGER touch BEFORE INSERT OR UPDATE ON t FOR EACH ROW EXECUTE FUNCTION touch()"
    )


@pytest.mark.parametrize("has_trigger", [False, True])
@pytest.mark.parametrize(
    "statement",
    [
        upsert(f"(id) {ADD}", 300),
        upsert(f"(code) {ADD}", 300),
        upsert("DO NOTHING", 300),
        "UPDATE t SET n = 1",
    ],
)
def test_many_rows_take_few_requests(sql, proxy, statement, has_trigger):
    if has_trigger:
        add_trigger(sql, TOUCH)
    assert count_requests(proxy, sql, statement) < 25


@pytest.mark.parametrize("trigger", [TOUCH, "PERFORM 1"])
def test_upsert_of_local_rows_pins_nothing(sql, trigger):
    """Each row has a page of its own, and a batch has more rows than there are buffers."""
    add_trigger(sql, trigger)
    sql.run(
        "SET temp_buffers = 100; CREATE TEMP TABLE own (LIKE t) WITH (fillfactor = 10);"
        "INSERT INTO own SELECT i, i FROM generate_series(1, 22 * 120) i;"
        "DELETE FROM own WHERE id % 22 > 0"
    )
    assert len(sql.run("INSERT INTO t TABLE own ON CONFLICT DO NOTHING RETURNING id")) == 120
    assert sql.notices == []


def test_rows_beyond_the_limit_of_locks_take_few_requests(sql, proxy):
    sql.run("CREATE TABLE big (id int PRIMARY KEY, n int DEFAULT 0)")
    put = "INSERT INTO big SELECT generate_series(1, 11000) ON CONFLICT (id) DO UPDATE SET n = 1"
    for total in ("0", "11000"):
        assert count_requests(proxy, sql, put) < 110
        assert sql.run("SELECT count(*), sum(n) FROM big") == [("11000", total)]


@pytest.mark.parametrize("action", [f"(id) {ADD}", f"(code) {ADD}", "DO NOTHING"])
@pytest.mark.parametrize(
    "held",
    [
        "UPDATE t SET n = 10 WHERE id = 51",
        "DELETE FROM t WHERE id = 51",
        "INSERT INTO t VALUES (50, 50, 10)",
    ],
)
def test_upsert_waits_without_its_later_rows(sql, rival, action, held):
    later = (
        "UPDATE t SET n = 20 WHERE id = 53; DELETE FROM t WHERE id = 55;"
        "INSERT INTO t VALUES (54, 54, 30)"
    )
    sql.run(f"CREATE TEMP TABLE t (LIKE t); INSERT INTO t TABLE {sql.value('SHOW search_path')}.t")
    sql.run("ALTER TABLE t ADD UNIQUE (id), ADD UNIQUE (code), ALTER n SET DEFAULT 0")
    expected = sql.run(f"{held}; {later}; {upsert(action)}; TABLE t ORDER BY id")
    sql.run("DROP TABLE pg_temp.t")

    sql.run(f"BEGIN; {held}")
    assert sql.blocks(rival, upsert(action))
    sql.run(f"{later}; COMMIT")
    rival.receive()
    assert sql.run("TABLE t ORDER BY id") == expected
    assert sql.run("SELECT martlet.check('t')") == []


@pytest.mark.parametrize(
    ("action", "trigger", "locks"),
    [
        (f"(code) {ADD}", "", 50 + 2 * 50),
        ("DO NOTHING", "", 2 * 50),
        ("DO NOTHING", "NEW.id := -NEW.id; NEW.code := -NEW.code", 2 * 100),
        (f"(id) {ADD}", "RETURN NULL", 0),
    ],
)
def test_upsert_keeps_only_the_locks_that_it_has_needed(sql, peer, action, trigger, locks):
    if trigger:
        add_trigger(sql, trigger)
    sql.run(f"BEGIN; {upsert(action)}")
    assert sum(each["key_count"] for each in holders()) == locks
    free = peer.run("SELECT FROM t FOR UPDATE SKIP LOCKED")
    assert len(free) == (0 if action == f"(code) {ADD}" else 50)


@pytest.mark.parametrize(
    "wait",
    [
        "PERFORM pg_advisory_xact_lock(NEW.id)",
        "IF NEW.id = 9 THEN NEW.n := length(pg_advisory_xact_lock(9)::text); END IF",
        "NEW.n := count(pause) FROM pauses WHERE NEW.id = 9",
        "NEW.n := (SELECT count(pause) FROM pauses WHERE NEW.id = 9)",
    ],
)
def test_trigger_waits_without_the_later_rows(sql, peer, wait):
    sql.run("CREATE VIEW pauses AS SELECT pg_advisory_xact_lock(9)::text AS pause")
    add_trigger(sql, wait)
    sql.run("BEGIN; SELECT pg_advisory_xact_lock(9)")
    assert sql.blocks(peer, upsert(f"(id) {ADD}"))
    sql.run("SELECT FROM t WHERE id = 11 FOR UPDATE NOWAIT; COMMIT")
    peer.receive()


@pytest.mark.parametrize("action", [f"(id) {ADD}", "DO NOTHING"])
def test_row_after_the_snapshot_fails_the_upsert(sql, rival, action):
    sql.run("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t")
    rival.run("INSERT INTO t VALUES (50, 50)")
    assert sql.outcome(upsert(action)) == "40001"


def test_upsert_without_its_locks_loses_no_update(sql, other, lost_locks):
    sql.run(f"BEGIN; {upsert(f'(id) {ADD}')}")
    other.run("UPDATE t SET n = 10 WHERE id = 51")
    assert sql.outcome("COMMIT") == "40001"


def test_concurrent_upserts_in_one_order_all_count(sql, other, schema):
    def work(number):
        chance, count = random.Random(number), 0
        with Session((sql, other)[number % 2].host) as session:
            session.run(f"SET search_path = {schema}")
            for _ in range(10):
                ids = sorted(chance.sample(range(1, 300), 30))
                rows = ", ".join(f"({i}, {i}, 1)" for i in ids)
                target = chance.choice(["id", "code"])
                session.run(f"INSERT INTO t VALUES {rows} ON CONFLICT ({target}) {ADD}")
                count += len(ids)
        return count

    with ThreadPoolExecutor(4) as pool:
        total = sum(pool.map(work, range(4)))
    assert sql.value("SELECT sum(n) FROM t") == str(total)
