"""Measures whether six stores even out a skewed load, and whether they then stay as they are.

    make bench PARTS=scaling ONLY=heat

The stores are in balance by size, but the first three have all busy regions. Every node gets the
same share of the requests. It ends after five minutes, or after a good minute without a move.
"""

import collections
import json
import statistics
import time

from harness import is_system, require, voters
from measuring import cpu_during, generate_everywhere, running, write_bench_keys
from results import save

STORES = 6
REGIONS = 36
BUSY_REGIONS = 12
KEYS_PER_REGION = 100
RATE = 1200
SECONDS = 300
# One sample takes a second of warm-up longer.
SAMPLE_SECONDS = 14
SAMPLES_PER_MINUTE = 4
TARGET = 1.3


def border(region):
    return f"bench:{region * KEYS_PER_REGION:010}"


def prepare(cluster):
    cluster.create(3)
    cluster.configure(balance=False)
    for region in range(1, REGIONS):
        cluster.split(border(region))
    write_bench_keys(cluster, REGIONS * KEYS_PER_REGION)
    cluster.add(STORES - 3)
    cluster.wait_until_settled()
    ids = [node.id for node in cluster.nodes]
    for region in range(REGIONS // 2, REGIONS):
        for source, target in zip(ids[:3], ids[3:], strict=True):
            cluster.move(border(region), source, target)
    # The planner leaves alone what was moved by hand, but the next one does not know of it.
    (system,) = filter(is_system, cluster.regions())
    cluster.command("transfer-leader", max(voters(system) - {cluster.leader().id}))
    cluster.configure(balance=True)


class Places:
    """Follows all replicas and the leaders of the busy regions, and notices those that return."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.busy = {cluster.region_of(border(each))["region_id"] for each in range(BUSY_REGIONS)}
        self.current = self.read()
        self.left = set()
        self.returns = []

    def read(self):
        places = set()
        for region in self.cluster.regions():
            number = region["region_id"]
            places |= {("replica", number, store) for store in voters(region)}
            if number in self.busy and "leader_store_id" in region:
                places.add(("leader", number, region["leader_store_id"]))
        return places

    def count_changes(self):
        before, self.current = self.current, self.read()
        self.left |= before - self.current
        self.returns += sorted((self.current - before) & self.left)
        return len(self.current - before)


def logged_moves(cluster):
    """What the planners have done by themselves, with their reasons."""
    lines = [line for node in cluster.nodes for line in node.log.read_text().splitlines()]
    events = [json.loads(line) for line in lines if '"move_finished"' in line or "_moved" in line]
    return [each["msg"] for each in events if " % of " in each["msg"]]


def imbalance(samples):
    """The CPU time of the busiest store over the mean."""
    seconds = [sum(column) for column in zip(*samples, strict=True)]
    return max(seconds) / statistics.mean(seconds)


def measure_heat():
    shape = [SAMPLE_SECONDS, RATE, "--keys", BUSY_REGIONS * KEYS_PER_REGION]
    minute = collections.deque(maxlen=SAMPLES_PER_MINUTE)
    rows, calm_samples = [], 0
    with running() as cluster:
        prepare(cluster)
        places, start = Places(cluster), time.monotonic()
        while time.monotonic() - start < SECONDS:
            results, seconds = cpu_during(
                cluster.nodes, lambda: generate_everywhere(cluster, *shape, connections=64)
            )
            rate = sum(each["count"] for each in results) // SAMPLE_SECONDS
            minute.append(seconds)
            changes = places.count_changes()
            # Before the first move, the planner still waits whether the load lasts.
            calm_samples = 0 if changes or not places.left else calm_samples + 1
            shares = [f"{each / (SAMPLE_SECONDS + 1):.1%}" for each in seconds]
            ratio = f"{imbalance([seconds]):.2f}"
            rows.append([f"{time.monotonic() - start:.0f}", rate, *shares, ratio, changes])
            if calm_samples >= SAMPLES_PER_MINUTE and imbalance(minute) <= TARGET:
                break
        stores = [f"store {node.id}" for node in cluster.nodes]
        titles = ["second", "requests/s", *stores, "busiest / mean", "new replicas and leaders"]
        save("heat", titles, rows)
        print("", *logged_moves(cluster), sep="\n")
    print(
        f"\nIn the last minute the busiest store had "
        f"{imbalance(minute):.2f} times the mean CPU time (target ≤ {TARGET}). "
        f"Returns: {places.returns or 'none'}."
    )
    require(imbalance(minute) <= TARGET and not places.returns, "the load is not spread for good")
