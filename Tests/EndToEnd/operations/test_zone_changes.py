"""The leaders follow `leader_zone` while its stores, labels and links change."""

from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness.network import Network

pytestmark = pytest.mark.long


@pytest.fixture
def network(tmp_path: Path) -> Iterator[Network]:
    with Network(folder=tmp_path, round_trip=0.01) as cluster:
        yield cluster


def leaders(network: Network) -> Counter[str]:
    return Counter(region.get("leader_store_id") for region in network.regions())


def test_a_new_store_of_the_zone_shares_its_leaders_and_inherits_them(network: Network) -> None:
    """cockroach#93258, yugabyte-db#19884"""
    network.create(3, zones="abc")
    # Spread by zone, each region would be on only one of the two stores.
    network.configure(leader_zone="a", spread_by=["host"])
    for key in "bcdef":
        network.split(key, "kv")
    first, (added,) = network[0], network.add(1, "--label", "zone=a")
    network.until(lambda: leaders(network) == {first.id: 3, added.id: 3}, "equal counts", pause=1)
    network.command("drain", first.id)
    network.until(lambda: set(leaders(network)) == {added.id}, "all leaders on the new store")


def test_the_leaders_follow_a_changed_label(network: Network) -> None:
    network.create(3, zones="abc")
    network.split("m", "kv")
    node = network[1]
    node.stop()
    node.options[node.options.index("zone=b")] = "zone=d"
    network.start([node])
    change = ("PATCH", "/v1/settings", {"leader_zone": "d"})
    network.until(lambda: node.send(*change).status == 200, "the new zone")
    network.until(lambda: set(leaders(network)) == {node.id}, "all leaders in their zone")


def test_another_zone_serves_both_ends_of_a_broken_link(network: Network) -> None:
    network.create(3, zones="abc")
    network.split("m", "kv")
    first, second, third = network.nodes
    network.configure(leader_zone="c")
    network.until(lambda: set(leaders(network)) == {third.id}, "all leaders in their zone")
    network.cut(second, third)
    network.until(lambda: "link_broken" in network.run("stores").stderr, "the warning")
    network.command("settings", "--leader-zone", "a", through=first)
    for node in second, third:
        for key in "az":
            node.succeed("PUT", f"/v1/kv/{key}", "1")
