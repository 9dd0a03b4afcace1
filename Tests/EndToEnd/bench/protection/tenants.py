# Measures one token beside 64 counting clients of another, with and without a limit of work.
#
#   make bench PARTS=tenants              each of the three cases runs for 4 × ROUNDS × SECONDS
#
# The target: with the limit, the p99 at most doubles, and the work is within 20 % of the limit.
# The counting clients run in a process of their own, and wait as Retry-After says. They stand for
# other machines, so they get the processor only when the node and the measured client leave it.
import multiprocessing
import os
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

import results
from harness import Client, Cluster, require
from results import ROUNDS, ROWS, SECONDS

CLIENTS = 64
LIMIT = 25_000
# The measured client sends on a schedule, so that a stall counts for each request that it delays.
RATE = 500
LENGTH = 4 * ROUNDS * SECONDS
RIGHTS = [{"space": "kv", "prefix": "", "read": True, "write": True}]


def count(url, secret, stop):
    def loop(_):
        with Client(url, secret) as client:
            while not stop.is_set():
                response = client.send("GET", "/v1/count?prefix=rows/")
                require(response.status in (200, 429), f"a count: {response}")
                stop.wait(int(response.headers.get("Retry-After", 0)))

    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(loop, range(CLIENTS)))


def latencies(client):
    """The p99 of GET and of PUT in milliseconds. Every tenth request is a PUT."""
    start, times = time.monotonic(), {"GET": [], "PUT": []}
    for number in range(RATE * LENGTH):
        due = start + number / RATE
        time.sleep(max(0, due - time.monotonic()))
        method, body = ("GET", None) if number % 10 else ("PUT", b"1")
        response = client.send(method, "/v1/kv/own", body)
        require(response.status == 200, f"{method}: {response}")
        times[method].append(1000 * (time.monotonic() - due))
    return [statistics.quantiles(each, n=100)[98] for each in times.values()]


def create(node, name, **limits):
    return node.succeed("PUT", f"/v1/tokens/{name}", {"rights": RIGHTS, **limits})["secret"]


def beside(node, client, name, **limits):
    stop = multiprocessing.Event()
    secret = create(node, name, **limits)
    load = multiprocessing.Process(target=count, args=(node.url, secret, stop))
    start = time.monotonic()
    load.start()
    try:
        figures = latencies(client)
        work = node.metric("martlet_token_work_total", f'"{name}"') / (time.monotonic() - start)
    finally:
        stop.set()
        load.join()
    require(load.exitcode == 0, "the counting clients have failed")
    return [*figures, work]


def main():
    with Cluster(1, tokens=True, options=[]) as cluster:
        node = cluster[0]
        for first in range(0, ROWS, 5000):
            keys = (f"rows/{number:08}" for number in range(first, min(ROWS, first + 5000)))
            puts = [{"op": "put", "key": key, "value": "v" * 100} for key in keys]
            node.succeed("POST", "/v1/batch", {"ops": puts})
        with Client(node.url, create(node, "measured")) as client:
            rows = [
                ["none", *latencies(client), None],
                [f"limited to {LIMIT:,}", *beside(node, client, "limited", work_per_second=LIMIT)],
                ["unlimited", *beside(node, client, "unlimited")],
            ]
    titles = [f"{CLIENTS} counting clients", "GET p99, ms", "PUT p99, ms", "their work/s"]
    results.save("tenants", titles, rows)


if __name__ == "__main__":
    main()
