"""Followed queries and sorted pages beside the program of 0.5.0, which refuses `matching`."""

import contextlib
import os

import martlet
import pytest
from harness import PROGRAM, Cluster, Programs

EARLIER = os.environ.get("MARTLET_LEVEL_11_PROGRAM", "")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_11_PROGRAM names no program")
COMMAND = "martlet kv query p/ -c room:int64,n:int64 --where room.eq.5 --order-by n --limit 2"
QUERY = {
    "columns": {"room": "int64", "n": "int64"},
    "where": [("room", "eq", 5)],
    "order_by": ["n"],
    "limit": 2,
}


@pytest.mark.parametrize("is_leader_earlier", [True, False])
def test_a_follower_sees_rows_enter_and_leave(tmp_path, is_leader_earlier):
    with Cluster(folder=tmp_path) as cluster:
        cluster.program = EARLIER
        cluster.create(3)
        cluster.configure(balance=False)
        new, _, old = cluster
        cluster.restart(new, PROGRAM)
        leader, asked = (old, new) if is_leader_earlier else (new, old)
        cluster.transfer_leader("1", leader.id)
        with (
            martlet.Client(asked.url) as db,
            contextlib.closing(Programs(tmp_path, asked.url)) as programs,
        ):
            db.create_index("rooms", "p/", columns=QUERY["columns"])
            command = programs.start(*COMMAND.split(), "--follow")
            results = db.follow("p/", **QUERY)
            steps = [(0, 6, []), (2, 5, [2]), (1, 5, [1, 2]), (2, 6, [1])]
            for count, (n, room, expected) in enumerate(steps, 1):
                db.put(f"p/{n}", {"room": room, "n": n})
                rows = [{"room": 5, "n": each} for each in expected]
                assert next(results).rows == rows
                assert command.await_events(None, count)[-1]["rows"] == rows
