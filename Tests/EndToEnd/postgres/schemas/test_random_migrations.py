"""Random migrations with writes and savepoints give the same rows as on a local table."""

import random

import pytest
from migrating import checksum, count_keys, fill, stored_keys
from sessions import REFRESH

SEEDS = [*range(3), *(pytest.param(seed, marks=pytest.mark.long) for seed in range(3, 24))]
# The second size fits into a commit only until the table has an index.
SIZES = [20, 2600, 5100]
COLUMNS = (
    "SELECT column_name FROM information_schema.columns "
    "WHERE table_schema = current_schema AND column_name <> 'id' ORDER BY 1"
)


def statement(chance, table, columns):
    """Few names exist, so new columns often get that of a dropped or renamed one."""
    new, number = chance.choice(sorted(set("abcd") - set(columns)) or "a"), chance.randint(1, 9)
    value, alter = chance.choice([number, "NULL"]), f"ALTER TABLE {table}"
    if not columns:
        return f"{alter} ADD {new} int"
    column = chance.choice(columns)
    return chance.choice(
        [
            f"{alter} RENAME TO {chance.choice('tuv')}",
            f"{alter} RENAME {column} TO {new}",
            f"{alter} RENAME {column} TO {new}",
            f"{alter} ADD {new} int",
            f"{alter} ADD {new} int DEFAULT {value}",
            f"{alter} ADD {new} int NOT NULL DEFAULT {number}",
            f"{alter} DROP {column}",
            f"{alter} DROP {column}",
            f"{alter} ALTER {column} SET DEFAULT {value}",
            f"{alter} ALTER {column} {chance.choice(['SET', 'DROP'])} NOT NULL",
            f"{alter} ALTER {column} TYPE {chance.choice(['bigint', 'numeric(9,1)'])}",
            f"{alter} ALTER {column} TYPE int USING {column} + id",
            f"{alter} "
            + ", ".join(f"ALTER {each} TYPE bigint USING {each} + {column}" for each in columns),
            f"CREATE {chance.choice(['', 'UNIQUE'])} INDEX i{number % 2} ON {table} ({column})",
            f"CREATE {chance.choice(['', 'UNIQUE'])} INDEX i{number % 2} ON {table} "
            f"({chance.choice(columns)}) WHERE {column} < {number}",
            f"CREATE INDEX i{number % 2} ON {table} USING brin (({column} + 1))",
            f"{alter} DROP CONSTRAINT t_pkey",
            f"{alter} DROP CONSTRAINT IF EXISTS t_pkey, "
            f"ADD CONSTRAINT t_pkey PRIMARY KEY ({chance.choice(['id', f'{column}, id'])})",
            f"DROP INDEX i{number % 2}",
            f"INSERT INTO {table} (id) VALUES (-{number})",
            f"UPDATE {table} SET {column} = {value} WHERE id = {number}",
            f"DELETE FROM {table} WHERE id = {number}",
            f"SELECT count(*), count({column}), sum({column}) FROM {table}",
            f"SELECT * FROM {table} WHERE {column} = {number} ORDER BY id, {table} LIMIT 9",
            f"SELECT count(*) FROM {table} WHERE {column} IS NULL",
        ]
    )


@pytest.mark.parametrize("seed", SEEDS)
def test_same_rows_as_a_local_table(sql, peer, other, schema, seed):
    def run(text):
        print(text)
        outcome = sql.outcome(text)
        assert outcome == peer.outcome(text)
        return outcome

    def table():
        return peer.value("SELECT tablename FROM pg_tables WHERE schemaname = current_schema")

    chance = random.Random(seed)
    peer.run(f"CREATE SCHEMA local_{schema}; SET search_path = local_{schema}")
    run("CREATE TABLE t (id int PRIMARY KEY, a int, b int)")
    fill(run, "t", "n, n, nullif(n % 7, 0)", SIZES[seed % 3])
    for _ in range(8):
        run("BEGIN")
        for _ in range(8):
            columns = [name for (name,) in peer.run(COLUMNS)]
            outcome = run(f"SAVEPOINT s; {statement(chance, table(), columns)}")
            if isinstance(outcome, str) or chance.random() < 0.1:
                run("ROLLBACK TO s")
        run("COMMIT" if chance.random() < 0.8 else "ROLLBACK")
        other.run(REFRESH)
        assert other.run(checksum(table())) == run(checksum(table()))
    assert sql.run(f"SELECT martlet.check('{table()}')") == []
    run(f"VACUUM FULL {table()}")
    assert count_keys(f"{schema}/{table()}/") == int(run(checksum(table()))[0][0])
    run(f"DROP TABLE {table()}")
    assert stored_keys(schema) == 0
