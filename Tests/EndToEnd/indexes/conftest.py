"""The tables on which the comparisons and writes by a condition are tested."""

from collections.abc import Iterator

import pytest
from harness import Cluster
from matching_rows import Table

#: Whether each table has indexes, and whether it has three regions. No result depends on either.
LAYOUTS = {
    "plain": (False, False),
    "indexed": (True, False),
    "split": (False, True),
    "indexed-split": (True, True),
}


@pytest.fixture(scope="module")
def tables(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, Table]]:
    """They share three nodes, each of which leads some regions."""
    with Cluster(3, folder=tmp_path_factory.mktemp("tables")) as cluster:
        made = {name: Table(cluster, f"{name}/", *each).create() for name, each in LAYOUTS.items()}
        cluster.spread_leaders()
        yield made


@pytest.fixture(params=LAYOUTS)
def table(request: pytest.FixtureRequest, tables: dict[str, Table]) -> Iterator[Table]:
    """It is filled, and the cluster has no other keys."""
    table = tables[request.param]
    table.node.succeed("POST", "/v1/delete-range", {"all": True})
    table.fill()
    yield table
    table.cluster.require_running()
