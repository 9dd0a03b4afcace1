"""Stores with different numbers of event loops, whose connections are on different ones."""

import pytest

pytestmark = pytest.mark.long

EVENTS = "martlet_peer_connection_events_total"


def test_connections_on_any_loop_carry_moves_and_survive_faults(cluster, start_load):
    def use_cores(count):
        cluster.options[cluster.options.index("--cores") + 1] = str(count)

    use_cores(4)
    cluster.create(3)
    load = start_load(regions=9)
    for count in (3, 5):
        use_cores(count)
        cluster.add(1)
    cluster.wait_until_balanced()
    # A silent store is noticed by the hub, and a dead one by the loop that has the socket.
    with load.fault():
        cluster.nodes[1].freeze()
        cluster.until(lambda: cluster.nodes[0].metric(EVENTS, '"lost"') > 0, "the loss")
        cluster.nodes[1].thaw()
        cluster.admit([cluster.nodes[1]])
    with load.fault():
        cluster.nodes[2].kill()
        cluster.start([cluster.nodes[2]])
    load.check()
    for node in cluster.nodes:
        node.stop()
