"""A unique index of the cluster on the rows of a table."""

import martlet
from sessions import Session


def test_a_duplicate_is_no_serialization_failure(start, schema):
    node = start()
    with Session() as sql, martlet.Client(node.url) as db:
        sql.attach(schema, node.url)
        sql.run("CREATE TABLE t (id int PRIMARY KEY, email text)")
        sql.run("INSERT INTO t VALUES (1, 'a'), (2, 'b')")
        db.create_index("email", f"{schema}/t/", columns={"email": "text_lower"}, unique=True)
        for statement in "INSERT INTO t VALUES (3, 'A')", "UPDATE t SET email = 'A' WHERE id = 2":
            assert sql.error(statement).state == "23505"
            for level in "READ COMMITTED", "SERIALIZABLE":
                sql.run(f"BEGIN ISOLATION LEVEL {level}; SELECT * FROM t FOR UPDATE; {statement}")
                assert sql.error("COMMIT").state == "23505"
        assert sql.error("INSERT INTO t VALUES (3, repeat('x', 2000))").state == "22000"
        assert sql.value("SELECT string_agg(email, '' ORDER BY id) FROM t") == "ab"
