"""The extension reaches a name whose first address fails."""

from harness import patience
from harness.namespaces import by_name
from servers import Server


def test_a_name_with_two_addresses(two_addresses, start, schema):
    # The kernel itself would give up the silent address after two minutes.
    server = Server(statement_timeout=f"{min(patience(30), 100)}s")
    with server, server.attached(schema, by_name(start().url)) as session:
        session.run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (7)")
        assert session.run("TABLE t") == [("7",)]
