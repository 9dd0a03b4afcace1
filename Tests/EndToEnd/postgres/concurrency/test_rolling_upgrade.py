"""The previous extension and this one write together while the nodes are upgraded.

MARTLET_PREVIOUS_PROGRAM names the program of the previous release. The martlet.so of that release
has to be in the same folder.
"""

import os
import random
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness import PROGRAM, Cluster, until
from servers import Server, private_folder
from sessions import Session

PREVIOUS = os.environ.get("MARTLET_PREVIOUS_PROGRAM")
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
    # Its lease has to stop the commits of the other extension.
    "LOCK TABLE counters; UPDATE counters SET n = n WHERE id = {}",
]
ORPHANS = "SELECT p FROM c EXCEPT SELECT id FROM p"


def write(host, schema, counts, number, is_done):
    chance = random.Random(number)
    with Session(host) as session:
        # No detector sees a deadlock of a table lock with the row locks of another server.
        session.run(f"SET search_path = {schema}; SET lock_timeout = '500ms'")
        while not is_done.is_set():
            work = chance.choice(WRITES).format(chance.randint(1, 3))
            count = f"UPDATE counters SET n = n + 1 WHERE id = {chance.randint(1, 3)}"
            outcome = session.outcome(f"{work}; {count}")
            assert outcome in ([], "40001", "40P01", "55P03", "23503", "23505")
            counts[number] += outcome == []
            assert session.run(ORPHANS) == []


@pytest.mark.long
@pytest.mark.skipif(not PREVIOUS, reason="MARTLET_PREVIOUS_PROGRAM names no program")
def test_no_write_is_lost_and_no_orphan_remains(sql, schema):
    schema, folder = f"far_{schema}", private_folder()
    shutil.copy(Path(PREVIOUS).with_name("martlet.so"), folder)
    counts, is_done, cluster = [0] * 6, threading.Event(), Cluster(3)
    cluster.program = PREVIOUS

    def await_progress():
        goal = max(counts) + 20
        until(lambda: min(counts) > goal or any(writer.done() for writer in writers))

    with cluster, Server(dynamic_library_path=f"{folder}:$libdir") as server:
        urls = ",".join(node.url for node in cluster)
        with Session(server.host) as previous:
            previous.run("CREATE EXTENSION martlet VERSION '1.5'")
            previous.attach(schema, urls)
            previous.run(TABLES)
        sql.attach(schema, urls)
        with ThreadPoolExecutor(len(counts)) as pool:
            hosts = enumerate([sql.host, server.host] * 3)
            writers = [pool.submit(write, host, schema, counts, n, is_done) for n, host in hosts]
            try:
                for node in cluster:
                    await_progress()
                    node.stop()
                    node.program = PROGRAM
                    cluster.start([node])
                    cluster.wait_until_settled()
                await_progress()
            finally:
                is_done.set()
        assert [writer.result() for writer in writers] == [None] * len(counts)
        assert int(sql.value("SELECT sum(n) FROM counters")) == sum(counts)
