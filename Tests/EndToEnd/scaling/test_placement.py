"""One short run of placement: a fourth store joins under load and takes its share of regions."""

import pytest
from sizes import OPTIONS, REGION_SIZE


@pytest.fixture
def cluster(new_cluster):
    return new_cluster(3, replicas=3, tokens=True, options=[*OPTIONS, *REGION_SIZE])


def test_a_fourth_store_takes_its_share_and_replaces_a_dead_one(cluster, start_load):
    load = start_load(regions=4, value_bytes=256)
    # On a busy machine the start of a process can delay heartbeats until a leader steps down.
    # test_growth.py requires that no request fails during moves.
    with load.fault():
        cluster.add(1)
        cluster.wait_until_balanced()
        cluster.configure(replace_after_seconds=5)
        cluster[1].kill()
        cluster.wait_until_settled()
    load.check()
