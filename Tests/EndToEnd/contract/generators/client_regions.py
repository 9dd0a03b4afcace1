#!/usr/bin/env python3
"""Splits and lists regions with the generated Python client: client_regions.py FOLDER URL"""
import sys
from concurrent.futures import ThreadPoolExecutor

from client_versioned import client, fails, same
from harness import send, until
from martlet_client import ClusterApi, models

cluster = ClusterApi(client)


def split(region, **key):
    return cluster.split_region(region, models.RegionSplit(**key)).regions


lower, upper = split("1", key="é+ /")
same((lower.start, lower.end, upper.start, upper.end), (None, "é+ /", "é+ /", None))
same([each.region_id for each in split("1", key="é+ /")], [lower.region_id, "1"])
middle, last = split("1", key_base64="/wA=")
same((middle.end_base64, last.start_base64, last.epoch), ("/wA=", "/wA=", upper.epoch + 1))
fails(409, "wrong_region", split, "1", key="a")
fails(404, "region_not_found", split, "99", key="a")
same([each.region_id for each in cluster.list_regions(key="é+ /").regions], [middle.region_id])
page = cluster.list_regions(limit=2)
same([each.region_id for each in page.regions], [lower.region_id, middle.region_id])
page = cluster.list_regions(cursor=page.next_cursor)
same(([each.region_id for each in page.regions], page.next_cursor), (["1"], None))
fails(400, "cursor_invalid", cluster.list_regions, cursor="AQID")
lower, upper = split("1", key="a", space="kv")
same((lower.start_space, lower.end_space, upper.start, upper.start_space), ("raw", "kv", "a", "kv"))
same(cluster.list_regions(key="A", space="kv").regions[0].region_id, lower.region_id)
same(cluster.get_load(limit=1).missing_stores, [])
same(cluster.list_requests(token="none", watches=True).requests, [])
same(cluster.list_slow_requests(limit=1).missing_stores, [])
fails(404, "request_not_found", cluster.cancel_request, "1-0-0-0")
with ThreadPoolExecutor() as pool:
    poll = pool.submit(send, sys.argv[2], "GET", "/v1/changes?key=none&wait_seconds=60")
    running = until(lambda: cluster.list_requests(watches=True).requests)[-1].id
    same(cluster.cancel_request(running).id, running)
    same(poll.result().code, "request_cancelled")
same(cluster.list_events(event="region_split", limit=1).events[0].store_id, "1")
same(cluster.change_log_settings(models.LogChange(slow_ms=900)).stores[0].slow_ms, 900)
same(cluster.get_log_settings(store=1).missing_stores, [])
same(cluster.get_store_report().store_id, "1")
same(bytes(cluster.take_profile(seconds=1)[:2]), b"\x1f\x8b")
cluster.put_quota("shop", models.QuotaSetting(space="kv", prefix="shop/", bytes=2**40))
same([(each.prefix, each.exceeded) for each in cluster.list_quotas().quotas], [("shop/", False)])
same(cluster.remove_quota("shop").quotas, [])
query = models.SizeQuery(space="kv", ranges=[models.KvRange(prefix="no such folder/")])
same([each.bytes for each in cluster.estimate_sizes(query).sizes], [0])
print("regions")
