"""Clusters of earlier programs are upgraded under load, and then spread.

MARTLET_WITHOUT_REGIONS names a released program without regions and versioned keys, and
MARTLET_WITH_REGIONS one in which every store has every region. A test is skipped without its
program.
"""

import os

import pytest
from harness import PROGRAM
from sizes import OPTIONS, REGION_SIZE

pytestmark = pytest.mark.long


@pytest.mark.parametrize("variable", ["MARTLET_WITHOUT_REGIONS", "MARTLET_WITH_REGIONS"])
def test_an_upgraded_cluster_keeps_every_copy_until_it_is_told(cluster, start_load, variable):
    if not os.environ.get(variable):
        pytest.skip(f"set {variable} to a released program")
    has_regions = variable == "MARTLET_WITH_REGIONS"
    cluster.program, cluster.options = os.path.abspath(os.environ[variable]), list(OPTIONS)
    for _ in range(5):
        cluster.add(1)
    cluster.wait_until_settled(copies=5)
    load = start_load(regions=12, has_regions=has_regions, has_versions=has_regions)
    cluster.program = PROGRAM
    for node in cluster.nodes:
        node.program = PROGRAM
        node.options += REGION_SIZE if has_regions else ()
        with load.fault():
            node.stop()
            cluster.start([node])
    cluster.add(1, *(REGION_SIZE if has_regions else ()))
    cluster.wait_until_settled(copies=6)
    assert "replica_count" not in cluster.succeed("GET", "/v1/settings")
    if not has_regions:
        load.divide()
    cluster.command("settings", "--replicas", "3")
    cluster.wait_until_balanced()
    load.check()
