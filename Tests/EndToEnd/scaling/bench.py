"""Measures what further stores gain, and prints the tables of docs/scaling.md.

    make bench-scaling OPTIONS='--quick --only work'

All stores share one machine, whose total throughput cannot grow. So the load is fixed, and the
result is the work of each store. Each figure is the median of the attempts.
"""

import argparse
import concurrent.futures
import itertools
import os
import random
import statistics
import time

from harness import MIB, is_system, require, voters
from heat import measure_heat
from loads import KEYS_PER_REGION, Ballast
from measuring import (
    VALUE_BYTES,
    WARMUP_SECONDS,
    cpu_during,
    generate,
    generate_everywhere,
    medians,
    print_table,
    running,
    write_bench_keys,
)
from threads import measure_threads

PARTS = ("work", "capacity", "costs", "threads", "heat")
SIZES = (3, 6, 9)
# Idle regions sleep after three seconds.
SLEEP_SECONDS = 4
# A store that refuses a write this long after its last move is full.
FULL_SECONDS = 3


def wait_for_even_leaders(cluster):
    def is_even():
        leaders = [region.get("leader_store_id") for region in cluster.regions()]
        counts = [leaders.count(node.id) for node in cluster.nodes]
        return max(counts) <= 1.2 * statistics.mean(counts) + 2

    cluster.until(is_even, "an even spread of the leaders")


def measure_work(options):
    """One cluster grows. At each size it gets the same load."""
    keys = options.mebibytes * MIB // VALUE_BYTES
    shape = ["--keys", keys, "--value-size", VALUE_BYTES]
    shares, seconds = [], []
    # No region splits by itself, and the stores report the sizes of the regions to a few percent.
    with running(f"{4 * options.mebibytes * 1024 // options.regions + 1024}KiB") as cluster:

        def load():
            generate_everywhere(cluster, options.seconds, options.rate, *shape)

        cluster.create(SIZES[0])
        for region in range(1, options.regions):
            cluster.split(f"bench:{region * keys // options.regions:010}")
        write_bench_keys(cluster, keys)
        for size in SIZES:
            share = 1
            if size > len(cluster.nodes):
                cluster.add(size - len(cluster.nodes))
                cluster.wait_until_balanced()
                cluster.command("moves", "--wait")
                sizes = [store["bytes"] for store in cluster.stores().values()]
                share = max(sizes) / (sum(sizes) / 3)
            if options.quick:
                cluster.spread_leaders()
            wait_for_even_leaders(cluster)
            attempts = [max(cpu_during(cluster.nodes, load)[1]) for _ in range(options.attempts)]
            shares.append(share)
            seconds.append(statistics.median(attempts) / (options.seconds + WARMUP_SECONDS))
    return [
        ["bytes on the fullest store", *(f"{share:.2f}" for share in shares), "≤ 0.58, ≤ 0.40"],
        [
            "CPU time of the busiest store",
            *(f"{each / seconds[0]:.2f} ({each:.0%} of a core)" for each in seconds),
            "≤ 0.70, ≤ 0.55",
        ],
    ]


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


def measure_capacity(options):
    accepted = medians(
        [[fill(size, options.capacity) for size in SIZES] for _ in range(options.attempts)]
    )
    cells = [f"{each / accepted[0]:.2f} ({each / MIB:.0f} MiB)" for each in accepted]
    return [[f"data accepted before 507, {options.capacity} MiB each", *cells, "≥ 1.7, ≥ 2.5"]]


def measure_moves(cluster, options, ballast):
    """The p99 of one region while the others move between the same stores, one after the other."""
    borders = itertools.cycle(map(ballast.border, range(ballast.regions)))

    def attempt(moves):
        count = 0
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            shape = [options.seconds, options.rate, "--keys", 1000]
            load = pool.submit(generate_everywhere, cluster, *shape)
            while moves and not load.done():
                members = voters(cluster.region_of(key := next(borders)))
                (spare,) = {node.id for node in cluster.nodes} - members
                cluster.move(key, random.choice(sorted(members)), spare)
                count += 1
            return max(each["latency_us"][0]["p99"] for each in load.result()) / 1000, count

    attempts = [[*attempt(False), *attempt(True)] for _ in range(options.attempts)]
    normal, _, moving, count = medians(attempts)
    mebibytes = ballast.value_bytes * KEYS_PER_REGION / MIB
    cells = [f"{count:.0f} of {mebibytes:.0f} MiB", f"{normal:.1f} ms", f"{moving:.1f} ms"]
    print_table(
        ["moves", "normal p99", "p99 during moves", "ratio (target < 2)"],
        [[*cells, f"{moving / normal:.2f}"]],
    )


def request_cost(nodes, options, url, *shape):
    """The CPU time of the given nodes for one request, in microseconds."""

    def attempt():
        result, seconds = cpu_during(
            nodes, lambda: generate(url, options.seconds, "--warmup", "0s", *shape)
        )
        return sum(seconds) / result["count"] * 1e6

    return f"{statistics.median(attempt() for _ in range(options.attempts)):.0f} µs"


def measure_requests(cluster, options):
    region = cluster.region_of("bench:")
    leader = region["leader_store_id"]
    follower = min(voters(region) - {leader})
    (spare,) = {node.id for node in cluster.nodes} - voters(region)
    rows = []
    for name, number in (("the leader", leader), ("a follower", follower), ("no replica", spare)):
        shape = [cluster.node(number).url, "--keys", 1000, "--connections", 32, "--workload"]
        costs = [request_cost(cluster.nodes, options, *shape, kind) for kind in ("get", "put")]
        rows.append([name, *costs])
    print_table(["the node of the request has", "GET, all stores", "PUT, all stores"], rows)


def idle_cost(nodes, options):
    """The CPU time of each node without requests, in microseconds per second."""
    time.sleep(SLEEP_SECONDS)
    seconds = cpu_during(nodes, lambda: time.sleep(options.seconds))[1]
    return [each / options.seconds * 1e6 for each in seconds]


def measure_region_one(cluster, options, inactive):
    leader = cluster.leader()
    (system,) = filter(is_system, cluster.regions())
    (spare,) = (node for node in cluster.nodes if node.id not in voters(system))
    at_leader, at_spare = idle_cost([leader, spare], options)
    # With one connection no two requests share a message to the leader.
    shape = [f"{spare.url}/v1/version", "--target", "file", "--connections", 1]
    rows = [
        ["a timestamp request, on the leader of region 1", request_cost([leader], options, *shape)],
        ["an idle store before activation", f"{inactive:.0f} µs/s"],
        ["an idle store that reports", f"{at_spare:.0f} µs/s"],
        ["the idle leader of region 1, with four stores", f"{at_leader:.0f} µs/s"],
    ]
    print_table(["work", "CPU time"], rows)


def measure_costs(options):
    """Four stores, of which the last has no replica until a region is moved by hand."""
    ballast = Ballast(4, options.move_mebibytes * MIB // KEYS_PER_REGION)
    with running() as cluster:
        cluster.create(3)
        cluster.configure(balance=False)
        for region in range(ballast.regions):
            cluster.split(ballast.border(region))
        write_bench_keys(cluster, 1000)
        inactive = statistics.median(idle_cost(cluster.nodes, options))
        cluster.add(1)
        cluster.wait_until_settled()
        measure_region_one(cluster, options, inactive)
        measure_requests(cluster, options)
        ballast.write(cluster)
        measure_moves(cluster, options, ballast)


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--quick", action="store_true", help="about three minutes, one attempt")
    parser.add_argument("--only", nargs="+", choices=PARTS)
    quick = parser.parse_known_args()[0].quick
    for name, default, short, text in (
        ("attempts", 3, 1, "the attempts of each measurement"),
        ("seconds", 10, 3, "the duration of an attempt"),
        ("regions", 90, 90, "the regions of the growing cluster"),
        ("mebibytes", 300, 90, "the data of the growing cluster"),
        ("rate", 2000, 2000, "the requests per second over all nodes"),
        ("heat-rate", 1200, 1200, "the same for the skewed load"),
        ("capacity", 128, 32, "the MiB of each store that is filled"),
        ("move-mebibytes", 12, 8, "the size of a region that is moved, at most 15"),
    ):
        parser.add_argument(f"--{name}", type=int, default=short if quick else default, help=text)
    return parser.parse_args()


def main():
    options = parse_options()
    parts = options.only or [part for part in PARTS if part != "heat" or not options.quick]
    if {"work", "capacity", "costs"} & set(parts):
        print(
            f"Three copies, {options.regions} regions, {options.mebibytes} MiB, {options.rate:,} "
            f"requests/s; {options.attempts} × {options.seconds} s on {os.cpu_count()} cores."
            + (" The leaders were spread by hand." if options.quick else ""),
            flush=True,
        )
    rows = measure_work(options) if "work" in parts else []
    try:
        rows += measure_capacity(options) if "capacity" in parts else []
    finally:
        if rows:
            print_table(["stores", *map(str, SIZES), "targets for 6 and 9"], rows)
    if "costs" in parts:
        measure_costs(options)
    if "threads" in parts:
        measure_threads(options)
    if "heat" in parts:
        measure_heat(options)


if __name__ == "__main__":
    main()
