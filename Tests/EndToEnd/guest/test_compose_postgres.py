"""The two servers of docker/postgres/compose.yaml, with the image of `make docker-postgres`."""

from shlex import quote

import pytest

from guest.docker_engine import Engine, manual_command

pytestmark = pytest.mark.long

PASSWORD = "chosen"
COMPOSE = f"POSTGRES_PASSWORD={PASSWORD} docker compose -f docker/postgres/compose.yaml"
SERVER_PORTS = 5441, 5442
PSQL = "/usr/lib/postgresql/15/bin/psql"


def up(engine):
    """The images exist, and `--build` would need that of Swift."""
    command = manual_command("compose.yaml up", "tables/sql.md").replace("…", PASSWORD)
    engine.run(command.replace("--build", "--detach"))


def sql(engine, port, statement):
    """Runs a statement through a published port, as soon as that server accepts connections."""
    psql = f"PGPASSWORD={PASSWORD} {PSQL} -h 127.0.0.1 -p {port} -U postgres -At"
    try:
        engine.until(f"{psql} --command SELECT")
    except AssertionError as failure:
        failure.add_note(engine.run(f"{COMPOSE} logs --tail 20"))
        raise
    return engine.run(f"{psql} --command {quote(statement)}").split()


def assert_on_both_servers(engine, rows):
    for port in SERVER_PORTS:
        assert sql(engine, port, "SELECT id FROM orders ORDER BY id") == rows


def test_the_tables_outlive_a_restart_of_docker_and_new_addresses(tmp_path):
    with Engine(tmp_path, memory_mib=3072) as engine:
        up(engine)
        sql(engine, SERVER_PORTS[0], "CREATE TABLE orders (id int PRIMARY KEY)")
        sql(engine, SERVER_PORTS[1], "CALL martlet.refresh()")
        sql(engine, SERVER_PORTS[1], "INSERT INTO orders VALUES (1)")
        assert_on_both_servers(engine, ["1"])
        engine.await_three_voters()

        engine.run("systemctl restart docker")
        sql(engine, SERVER_PORTS[0], "INSERT INTO orders VALUES (2)")
        assert_on_both_servers(engine, ["1", "2"])

        with engine.new_addresses(COMPOSE):
            up(engine)
        assert_on_both_servers(engine, ["1", "2"])
