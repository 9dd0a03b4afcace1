"""Measures what further stores gain.

    make bench PARTS=scaling
    make bench PARTS=scaling ONLY=capacity    or heat; the manual has neither

All stores share one machine, whose total throughput cannot grow. So the load is fixed, and the
result is the work of each store.
"""

import os
import random
import statistics
import time

import results
from harness import MIB, require
from heat import measure_heat
from measuring import VALUE_BYTES, cpu_during, generate_everywhere, running, write_bench_keys

SIZES = (3, 6, 9)
# Each has 1 MiB.
REGIONS = 90
RATE = 2000
CAPACITY_MEBIBYTES = 64
# A store that refuses a write this long after its last move is full.
FULL_SECONDS = 3


def wait_for_even_leaders(cluster):
    def is_even():
        leaders = [region.get("leader_store_id") for region in cluster.regions()]
        counts = [leaders.count(node.id) for node in cluster.nodes]
        return max(counts) <= 1.2 * statistics.mean(counts) + 2

    cluster.until(is_even, "an even spread of the leaders")


def measure_work():
    """One cluster grows. At each size it gets the same load."""
    keys = REGIONS * MIB // VALUE_BYTES
    shape = ["--keys", keys, "--value-size", VALUE_BYTES]
    shares, seconds = [], []
    # No region splits by itself, and the stores report the sizes of the regions to a few percent.
    with running("5MiB") as cluster:

        def load():
            generate_everywhere(cluster, results.SECONDS, RATE, *shape)

        cluster.create(SIZES[0])
        for region in range(1, REGIONS):
            cluster.split(f"bench:{region * keys // REGIONS:010}")
        write_bench_keys(cluster, keys)
        for size in SIZES:
            share = 1
            if size > len(cluster.nodes):
                cluster.add(size - len(cluster.nodes))
                cluster.wait_until_balanced()
                cluster.command("moves", "--wait")
                sizes = [store["bytes"] for store in cluster.stores().values()]
                share = max(sizes) / (sum(sizes) / 3)
            cluster.spread_leaders()
            wait_for_even_leaders(cluster)
            attempts = [max(cpu_during(cluster.nodes, load)[1]) for _ in range(results.ROUNDS)]
            shares.append(share)
            seconds.append(statistics.median(attempts))
    rows = {"bytes on the fullest store": shares, "CPU time of the busiest store": seconds}
    caption = f"There are {REGIONS} regions of 1 MiB, and {RATE:,} requests per second."
    save("scaling", rows, caption)


def save(name, rows, caption=""):
    titles = [f"compared with {SIZES[0]} stores", *(f"{size} stores" for size in SIZES[1:])]
    ratios = [[title, *(each / row[0] for each in row[1:])] for title, row in rows.items()]
    results.save(name, titles, ratios, caption)


def fill(size, capacity):
    """Returns the bytes of random keys that a cluster accepts.

    Real disks fill much more slowly than regions move. So after a 507 the writer waits for the
    moves and compactions. It ends if the last wait has gained less than 3 %, or this one nothing.
    """
    value_bytes = 64 << 10
    refused_at = 0
    with running(f"{max(1, capacity // 16)}MiB") as cluster:
        cluster.create(3, "--capacity", f"{capacity}MiB")
        cluster.add(size - 3, "--capacity", f"{capacity}MiB")
        cluster.wait_until_settled()
        with cluster.nodes[0].connect() as client:
            for count in range(2 * size * capacity * MIB // value_bytes):
                path, value = f"/v1/raw/kv/{random.getrandbits(64):016x}", os.urandom(value_bytes)
                if (response := client.send("PUT", path, value)).status == 507:
                    if count < 1.03 * refused_at:
                        return count * value_bytes
                    refused_at = count
                    cluster.until(lambda: not cluster.moves()["moves"], "the moves")
                    time.sleep(FULL_SECONDS)
                    if (response := client.send("PUT", path, value)).status == 507:
                        return count * value_bytes
                require(response.status == 200, f"PUT {path}: {response}")
    require(False, f"{size} stores of {capacity} MiB never returned 507")


def measure_capacity():
    accepted = [fill(size, CAPACITY_MEBIBYTES) for size in SIZES]
    save("capacity", {"data accepted before the first 507": accepted})


if __name__ == "__main__":
    for part in results.ONLY or ["work"]:
        {"work": measure_work, "capacity": measure_capacity, "heat": measure_heat}[part]()
