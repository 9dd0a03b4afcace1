"""A Java program reads the same from an attached schema as from a local one."""

import os
import secrets
import subprocess
from pathlib import Path

import pytest
from harness import free_port
from servers import Server, private_folder
from sessions import PATIENCE

pytestmark = pytest.mark.long
DRIVER = "/usr/share/java/postgresql.jar"


def test_jdbc(schema):
    # The driver needs TCP, which every user of the machine can reach.
    port, password, rules = free_port(), secrets.token_hex(), private_folder() / "pg_hba.conf"
    rules.write_text("local all all trust\nhost all all 127.0.0.1/32 scram-sha-256\n")
    with Server(port=port, listen_addresses="127.0.0.1", hba_file=rules) as server:
        with server.attached(schema, os.environ["MARTLET_URL"]) as sql:
            sql.run(f"ALTER ROLE postgres PASSWORD '{password}'")
        url = f"jdbc:postgresql://127.0.0.1:{port}/postgres?user=postgres&password={password}"
        command = ["java", "-cp", DRIVER, Path(__file__).with_name("Client.java")]
        local, stored = (
            subprocess.check_output([*command, f"{url}&currentSchema={name}"], timeout=PATIENCE)
            for name in ("public", schema)
        )
    assert b"23505" in local
    assert stored.splitlines() == local.splitlines()
