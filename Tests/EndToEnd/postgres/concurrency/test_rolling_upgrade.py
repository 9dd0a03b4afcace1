"""The extension of version 0.3.0 and this one write together while the nodes are upgraded.

MARTLET_EARLIER_PROGRAM and MARTLET_EARLIER_EXTENSION name the program and martlet.so of 0.3.0.
"""

import os
import random
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import PROGRAM, Cluster, until
from servers import Server, private_folder
from sessions import Session, holders

EARLIER = [os.environ.get(f"MARTLET_EARLIER_{name}") for name in ("PROGRAM", "EXTENSION")]
TABLES = """
CREATE TABLE counters (id int PRIMARY KEY, n int);
INSERT INTO counters SELECT generate_series(1, 4), 0;
CREATE TABLE p (id int PRIMARY KEY, n int);
CREATE TABLE c (p int REFERENCES p ON DELETE CASCADE); CREATE INDEX ON c (p)
"""
WRITES = [
    "INSERT INTO p VALUES ({}, 0) ON CONFLICT (id) DO UPDATE SET n = p.n + 1",
    "INSERT INTO c VALUES ({})",
    "DELETE FROM p WHERE id = {}",
    "SELECT FROM p WHERE id = {} FOR SHARE",
    "SELECT FROM p WHERE id = {} FOR UPDATE",
]
ORPHANS = "SELECT p FROM c EXCEPT SELECT id FROM p"


def write(host, schema, counts, number, is_done):
    chance = random.Random(number)
    with Session(host) as session:
        session.run(f"SET search_path = {schema}")
        while not is_done.is_set():
            work = chance.choice(WRITES).format(chance.randint(1, 3))
            count = f"UPDATE counters SET n = n + 1 WHERE id = {chance.randint(1, 3)}"
            outcome = session.outcome(f"{work}; {count}")
            assert outcome in ([], "40001", "40P01", "23503", "23505")
            counts[number] += outcome == []
            assert session.run(ORPHANS) == []


@pytest.mark.long
@pytest.mark.skipif(not all(EARLIER), reason="it needs the program and the extension of 0.3.0")
def test_no_write_is_lost_and_no_orphan_remains(sql, schema):
    schema, folder = f"far_{schema}", private_folder()
    shutil.copy(EARLIER[1], folder / "martlet.so")
    counts, is_done, cluster = [0] * 6, threading.Event(), Cluster(3)
    cluster.program = EARLIER[0]

    def await_progress():
        goal = max(counts) + 20
        until(lambda: min(counts) > goal or any(writer.done() for writer in writers))

    def has_modes():
        sql.run("BEGIN; SELECT FROM counters WHERE id = 4 FOR KEY SHARE")
        modes = {each.get("mode") for each in holders(cluster[0])}
        sql.run("ROLLBACK")
        return "exists" in modes

    with cluster, Server(dynamic_library_path=f"{folder}:$libdir") as server:
        urls = ",".join(node.url for node in cluster)
        with Session(server.host) as earlier:
            earlier.run("CREATE EXTENSION martlet VERSION '1.1'")
            earlier.attach(schema, urls)
            earlier.run(TABLES)
        sql.attach(schema, urls)
        with ThreadPoolExecutor(len(counts)) as pool:
            hosts = enumerate([sql.host, server.host] * 3)
            writers = [pool.submit(write, host, schema, counts, n, is_done) for n, host in hosts]
            try:
                for node in cluster:
                    await_progress()
                    assert not has_modes()
                    node.stop()
                    node.program = PROGRAM
                    cluster.start([node])
                until(has_modes)
                await_progress()
            finally:
                is_done.set()
        assert [writer.result() for writer in writers] == [None] * len(counts)
        assert int(sql.value("SELECT sum(n) FROM counters")) == sum(counts)
