"""A steady mixed load on three nodes with regions, whose cost must not grow with time.

MINUTES (60) is the duration, and RATE (1000) the number of requests per second. The clients wait
for their responses, so a cluster that is too slow shows as a lower rate. The test fails if a node
ends, a result is wrong, or a column of the report is not flat as `flatness.py` defines it.
"""

import collections
import contextlib
import os
import statistics
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from random import Random
from typing import NamedTuple

import flatness
import workloads
from harness import CORES, MIB, Cluster, Failure, require, until

# An expired raw value may stay on disk for ten minutes, which have to fit into the warm-up.
MINUTES_JUDGED = 60
SAMPLES = 360
SAMPLES_PRINTED = 60
# The space that the outcome of one small request may take, with its key.
OUTCOME_BYTES = 256


class Column(NamedTuple):
    """A measurement, and by which share and amount it may grow."""

    title: str
    share: float
    allowance: float = 0


# Sizes are those of the node that needs most. Times may grow more, because they depend on
# everything else that the machine does.
RATE = Column("requests/s", 0.2)
MEDIAN = Column("p50 ms", 1, 2)
TAIL = Column("p99 ms", 1, 50)
# The CPU time of all nodes.
CPU = Column("CPU µs/request", 0.3)
# Two memtables, because those of quiet column families take longer than the warm-up to fill.
MEMORY = Column("memory MiB", 0.1, 32)
# The allowance for outcomes is added to this one.
DATA = Column("data MiB", 0.2, 4)
# Followers keep 32 MiB of the log, and four tables of 16 MiB collect before a compaction.
LOG = Column("log MiB", 0, 96)
# The age of the oldest readable version, which rises if the cleanup has stopped.
HISTORY = Column("history s", 0, 60)
COLUMNS = [RATE, MEDIAN, TAIL, CPU, MEMORY, DATA, LOG, HISTORY]


class Load:
    """Runs workloads at a fixed pace, and counts their requests."""

    def __init__(self, nodes, measured=None):
        self.nodes = nodes
        # The nodes of the report, which must keep running.
        self.measured = measured or nodes
        self.stop = threading.Event()
        self.latencies = collections.deque()
        self.repeated = collections.deque()
        self.outcomes = collections.deque()

    def run(self, workload, index, pause):
        random = Random(f"{index} {pause}")
        clients = [node.connect() for node in self.nodes]
        requests = workload(index, random)
        request, due = next(requests), time.monotonic() + random.uniform(0, pause)
        try:
            while not self.stop.wait(due - time.monotonic()):
                began = time.monotonic()
                request = requests.send(self.complete(request, clients, random))
                self.latencies.append(time.monotonic() - began)
                # A client catches up after a short delay, but sends no burst after a long one.
                due = max(due + pause, time.monotonic() - 1)
        finally:
            self.stop.set()

    def complete(self, request, clients, random):
        key = request.idempotency_key
        headers = {"Idempotency-Key": key} if key else {}

        def attempt():
            client = random.choice(clients)
            response = client.send(request.method, request.path, request.body, headers)
            if response.status in (429, 503, 504):
                self.repeated.append(response.code)
                return None
            is_expected = response.status < 300 or response.code in request.refusals
            require(is_expected, f"{request.method} {request.path}: {response}")
            return response

        response = until(attempt, f"{request.method} {request.path}")
        if key:
            self.outcomes.append(key)
        return response


def drain(queue):
    return [queue.popleft() for _ in range(len(queue))]


def folder_bytes(folder):
    total = 0
    for path in folder.rglob("*"):
        # Compactions delete files meanwhile.
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


def history_seconds(node):
    oldest = node.get("/v1/settings").get("oldest_time")
    return time.time() - datetime.fromisoformat(oldest).timestamp() if oldest else 0


class Report:
    def __init__(self, load):
        self.load = load
        self.series = {column: [] for column in COLUMNS}
        self.repeated = collections.Counter()
        self.requests = self.outcomes = 0
        self.began = self.sampled = time.monotonic()
        self.cpu = sum(node.cpu_seconds() for node in load.measured)
        print("minute", *(f"{column.title:>10}" for column in COLUMNS), sep="  ", flush=True)

    def sample(self):
        nodes, now = self.load.measured, time.monotonic()
        latencies = sorted(drain(self.load.latencies))
        self.requests += len(latencies)
        self.outcomes += len(drain(self.load.outcomes))
        self.repeated.update(drain(self.load.repeated))
        cpu = sum(node.cpu_seconds() for node in nodes)
        # Without any response, the requests have waited for the whole period.
        waits = latencies or [now - self.sampled]
        values = {
            RATE: len(latencies) / (now - self.sampled),
            MEDIAN: waits[len(waits) // 2] * 1e3,
            TAIL: waits[len(waits) * 99 // 100] * 1e3,
            CPU: (cpu - self.cpu) / len(waits) * 1e6,
            MEMORY: max(node.metric("process_resident_memory_bytes") for node in nodes) / MIB,
            DATA: max(folder_bytes(node.data / "db") for node in nodes) / MIB,
            LOG: max(folder_bytes(node.data / "log") for node in nodes) / MIB,
            HISTORY: history_seconds(nodes[0]),
        }
        self.sampled, self.cpu = now, cpu
        for column, value in values.items():
            self.series[column].append(value)

    def print_row(self, samples):
        cells = (
            f"{statistics.mean(values[-samples:]):{max(10, len(column.title))}.1f}"
            for column, values in self.series.items()
        )
        print(f"{(self.sampled - self.began) / 60:6.1f}", *cells, sep="  ", flush=True)

    def require_flat(self, minutes, columns=COLUMNS):
        """Prints a verdict for each of the columns, and fails unless all are flat."""
        if minutes < MINUTES_JUDGED:
            print(f"Growth is judged only in runs of {MINUTES_JUDGED} minutes or more.")
            return
        # Outcomes are kept for a day. Half of them were written between the compared quarters.
        outcomes = self.outcomes / 2 * OUTCOME_BYTES / MIB
        print(f"The outcomes of Idempotency-Keys may add {outcomes:.1f} MiB of data.")
        failed = []
        for column in columns:
            values = self.series[column]
            early, late = flatness.bands(values)
            if column is RATE:
                # The time between two responses must not grow.
                values = [1 / max(value, 1) for value in values]
            allowance = column.allowance + (outcomes if column is DATA else 0)
            is_flat = not flatness.has_grown(values, column.share, allowance)
            verdict = "flat" if is_flat else "NOT FLAT"
            print(f"{column.title:>15}: second quarter {early}, last quarter {late}: {verdict}")
            failed += [] if is_flat else [column.title]
        require(not failed, f"not flat: {', '.join(failed)}")


def observe(load, minutes):
    report = Report(load)
    count = min(SAMPLES, max(8, int(minutes * 60)))
    per_row = max(count // SAMPLES_PRINTED, round(count / minutes / 6), 1)
    for number in range(1, count + 1):
        if load.stop.wait(report.began + minutes * 60 * number / count - time.monotonic()):
            break
        report.sample()
        if number % per_row == 0:
            report.print_row(per_row)
    return report


def main():
    minutes, rate = float(os.environ.get("MINUTES") or 60), float(os.environ.get("RATE") or 1000)
    require(minutes > 0 and rate > 0, "MINUTES and RATE have to be greater than 0")
    hot_key = workloads.HotKey()
    # Each workload with its number of clients and its share of the requests.
    mix = [
        (workloads.teller, 8, 0.4),
        (workloads.queue, 2, 0.15),
        (workloads.expiring("/v1/raw/kv"), 4, 0.15),
        (workloads.expiring("/v1/kv"), 4, 0.15),
        (hot_key, 4, 0.15),
    ]
    # A small cache is full before the warm-up ends.
    options = [*CORES, "--cache-size", "16MiB"]
    with Cluster(3, options=options) as cluster:
        cluster.divide(workloads.RAW_SPLITS, workloads.KV_SPLITS)
        nodes = cluster.nodes
        workloads.prepare(nodes[0])
        load = Load(nodes)
        with ThreadPoolExecutor(sum(clients for _, clients, _ in mix)) as pool:
            runs = [
                pool.submit(load.run, workload, index, clients / (rate * share))
                for workload, clients, share in mix
                for index in range(clients)
            ]
            try:
                report = observe(load, minutes)
            finally:
                load.stop.set()
        for run in runs:
            run.result()
        hot_key.check(nodes[0])
    print(f"{report.requests} requests, all results correct; repeated: {dict(report.repeated)}")
    report.require_flat(minutes)


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"error: {failure}")
