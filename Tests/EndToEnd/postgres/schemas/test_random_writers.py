"""Random migrations on one server keep every write that another server has committed.

Each migration leads from a table t (id, v) to one with the same rows, so the model is a dictionary.
The seed decides between which statements the writers run and the leases expire.
"""

import random
from collections import Counter

import pytest
from migrating import expire_leases, fill
from sessions import LEVELS, REFRESH

SEEDS = [*range(2), *(pytest.param(seed, marks=pytest.mark.long) for seed in range(2, 24))]
NEW = "CREATE TABLE {} (id int PRIMARY KEY, v bigint)"
MIGRATIONS = [
    "ALTER TABLE t ADD w int; UPDATE t SET w = v; ALTER TABLE t DROP v; "
    "ALTER TABLE t RENAME w TO v",
    "ALTER TABLE t RENAME v TO w; ALTER TABLE t ADD v bigint DEFAULT 0; UPDATE t SET v = w; "
    "ALTER TABLE t DROP w",
    f"ALTER TABLE t RENAME TO o; {NEW.format('t')}; INSERT INTO t TABLE o; DROP TABLE o",
    f"{NEW.format('n')}; INSERT INTO n TABLE t; DROP TABLE t; ALTER TABLE n RENAME TO t",
    "LOCK t; CREATE TEMP TABLE o ON COMMIT DROP AS TABLE t; TRUNCATE t; INSERT INTO t TABLE o",
    "LOCK t IN SHARE MODE; CREATE TABLE o AS TABLE t; DELETE FROM t; INSERT INTO t TABLE o; "
    "DROP TABLE o",
    "ALTER TABLE t ALTER v TYPE text; ALTER TABLE t ALTER v TYPE int USING v::int",
    "ALTER TABLE t ALTER v SET DEFAULT 1; UPDATE t SET v = -v; "
    "ALTER TABLE t ALTER v TYPE int USING -v",
    "DROP INDEX IF EXISTS i; CREATE INDEX i ON t (v)",
    "DROP INDEX IF EXISTS p; CREATE UNIQUE INDEX p ON t (v) WHERE id % 2 = 0; "
    "CREATE INDEX ON t USING brin (id)",
    "ALTER TABLE t ADD k int; UPDATE t SET k = id; ALTER TABLE t DROP id; "
    "ALTER TABLE t RENAME k TO id; ALTER TABLE t ADD PRIMARY KEY (id); ALTER TABLE t ADD w int; "
    "UPDATE t SET w = v; ALTER TABLE t DROP v; ALTER TABLE t RENAME w TO v",
    "SAVEPOINT s; TRUNCATE t; ROLLBACK TO s; ALTER TABLE t ADD w int; ALTER TABLE t DROP w",
]


class Writer:
    """Gives up in place of a wait, so that one thread can run both servers."""

    def __init__(self, session, chance, rows):
        self.session, self.chance = session, chance
        self.model = {n: n for n in range(1, rows + 1)}
        self.outcomes = Counter()
        self.pending = None

    def begin(self):
        key, value = self.chance.randint(-10, 10), self.chance.randint(1, 10**6)
        if key not in self.model:
            write = f"INSERT INTO t (id, v) VALUES ({key}, {value})"
        elif self.chance.random() < 0.5:
            write = f"UPDATE t SET v = {value} WHERE id = {key}"
        else:
            write, value = f"DELETE FROM t WHERE id = {key}", None
        begin = f"BEGIN ISOLATION LEVEL {self.chance.choice(LEVELS)}; SET LOCAL lock_timeout = 20"
        if self.run(f"{begin}; {write} RETURNING id", [(str(key),)]):
            self.pending = key, value

    def commit(self):
        if self.pending and self.run("COMMIT", []):
            key, value = self.pending
            self.outcomes["committed"] += 1
            if value is None:
                del self.model[key]
            else:
                self.model[key] = value
        self.pending = None

    def run(self, statement, expected):
        outcome = self.session.outcome(statement)
        print("  writer:", statement, outcome)
        if outcome != expected:
            assert outcome in ("40001", "55P03")
            self.outcomes[outcome] += 1
            self.session.run("ROLLBACK")
        return outcome == expected


def migrate(session, migration, writer, chance):
    """Returns whether the migration has committed."""
    pauses, keeps_writes_open = chance.random() < 0.4, chance.random() < 0.3
    # A snapshot has checks of its own, so READ COMMITTED depends most on the locks.
    level = chance.choices(LEVELS, [4, 1, 1])[0] if len(writer.model) < 100 else LEVELS[0]
    session.run(f"BEGIN ISOLATION LEVEL {level}; SET LOCAL lock_timeout = 50")
    for statement in [*migration.split("; "), "COMMIT"]:
        if pauses and not writer.pending and chance.random() < 0.5:
            expire_leases(writer.session)
        if not writer.pending:
            writer.begin()
        if not keeps_writes_open or chance.random() < 0.5:
            writer.commit()
        outcome = session.outcome(statement)
        print(level, statement, outcome)
        if outcome:
            # A row that was inserted during a pause has no value in the new key.
            lacks_key = pauses and "ADD PRIMARY" in statement and outcome == "23502"
            assert lacks_key or outcome in ("40001", "55P03")
            assert pauses or keeps_writes_open or migration.startswith(("CREATE", "SAVE", "DROP"))
            session.run("ROLLBACK")
            return False
    return True


@pytest.mark.parametrize("seed", SEEDS)
def test_no_committed_write_is_lost(sql, other, seed):
    chance, rows = random.Random(seed), 5100 if seed % 8 == 7 else 10
    sql.run(NEW.format("t"))
    fill(sql.run, "t", "n, n", rows)
    other.run(REFRESH)
    writer, commits = Writer(other, chance, rows), 0
    for migration in chance.sample(MIGRATIONS * 2, 2 * len(MIGRATIONS)):
        commits += migrate(sql, migration, writer, chance)
        writer.commit()
        other.run(REFRESH)
        expected = {(str(key), str(value)) for key, value in writer.model.items()}
        assert set(sql.run("TABLE t")) == set(other.run("TABLE t")) == expected
        assert sql.run("SELECT martlet.check('t')") == []
    assert min(commits, writer.outcomes["committed"], writer.outcomes["55P03"]) > 0
