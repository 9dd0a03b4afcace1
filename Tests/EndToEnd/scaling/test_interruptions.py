"""Changes that meet a failure or each other. Each of these has stuck in TiKV."""

import pytest
from harness import MIB

pytestmark = pytest.mark.long


def test_a_broken_store_of_three_is_replaced(cluster, start_load):
    """tikv/pd#6559: the new store stayed a learner beside the removed one."""
    cluster.create(3)
    load = start_load(regions=6)
    broken = cluster.nodes[1]
    with load.fault():
        broken.kill()
    cluster.add(1)
    cluster.command("stores", "--remove", broken.id, "--yes")
    cluster.wait_until_settled(without=[broken])
    load.check()


def test_a_store_is_removed_while_it_fills(cluster, start_load):
    """tikv/tikv#14215: the removal waited for a learner for ever."""
    cluster.create(3)
    load = start_load(regions=9)
    cluster.configure(move_bytes_per_second=MIB)
    (node,) = cluster.add(1)
    cluster.until(lambda: cluster.moves()["moves"], "a move")
    node.is_serving = False
    load.wait_for_progress(2)
    cluster.command("stores", "--remove", node.id, "--yes")
    cluster.wait_until_settled(without=[node])
    load.check()


def test_a_store_is_emptied_while_another_is_down(cluster, start_load):
    """tikv/tikv#16465: no replica could leave while one of its region was down."""
    cluster.create(5)
    load = start_load(regions=9)
    cluster.wait_until_balanced()
    cluster.configure(replace_after_seconds=5)
    dead, leaving = cluster.nodes[1:3]
    with load.fault():
        dead.kill()
    cluster.command("drain", leaving.id, "--empty")
    cluster.until(lambda: cluster.state(leaving) == "empty", "the state empty")
    load.check()


def test_the_destination_of_a_move_dies(cluster, start_load):
    """tikv/pd#5786: a region kept learners that were down."""
    cluster.create(3)
    load = start_load(regions=9)
    cluster.configure(move_bytes_per_second=MIB // 4, replace_after_seconds=5)
    (node,) = cluster.add(1)
    cluster.until(lambda: cluster.moves()["moves"], "a move")
    with load.fault():
        node.kill()
    cluster.configure(move_bytes_per_second=128 * MIB)
    cluster.wait_until_settled(without=[node])
    load.check()
