#!/usr/bin/env python3
"""Moves regions between two stores with the generated client: client_placement.py FOLDER URL"""

from client_versioned import client, fails, same
from harness import until
from martlet_client import ClusterApi, models

cluster = ClusterApi(client)


def homes():
    regions = cluster.list_regions().regions
    return {region.region_id: [each.store_id for each in region.replicas] for region in regions}


def states():
    return [each.state for each in cluster.list_stores().stores]


until(lambda: {each.role for each in cluster.list_stores().stores} == {"leader", "voter"}, "join")
stores = [each.store_id for each in cluster.list_stores().stores]
cluster.change_settings(models.SettingsChange(replicas=1, balance=False))
until(lambda: {len(each) for each in homes().values()} == {1}, "one copy of each region")
until(lambda: not cluster.list_moves().moves, "the end of the moves")

region, (source,) = min(homes().items())
(target,) = set(stores) - {source}
cluster.move_region(region, models.RegionMove(from_store_id=source, to_store_id=target))
until(lambda: homes()[region] == [target], "the move in the list")
to_nowhere = models.RegionMove(from_store_id=target, to_store_id="99")
fails(404, "store_not_found", cluster.move_region, region, to_nowhere)

cluster.change_store(stores[1], models.StoreChange(empty=True))
until(lambda: states() == ["up", "empty"], "the second store without replicas")
same(list(homes().values()), [[stores[0]]] * len(homes()))
for key in ("merge/a", "merge/b", "merge/c"):
    (owner,) = cluster.list_regions(key=key).regions
    cluster.split_region(owner.region_id, models.RegionSplit(key=key))
(merged,) = cluster.merge_regions(models.RegionSplit(key="merge/b")).regions
same((merged.start, merged.end), ("merge/a", "merge/c"))
cluster.undrain_store(stores[1])
same(states(), ["up", "up"])
print("placement")
