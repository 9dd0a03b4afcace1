# Writes by a condition: one node beside MongoDB, with the rows of ycsb.py and an index on a state.
#
#   make bench bench-docs PARTS=conditions TABLES=conditions
#   make bench PARTS=conditions ONLY=take,few    some of: take, patch, delete; and few or many
#
# The targets: each operation takes at most half of MongoDB's CPU time, and no turn of an event loop
# takes more than 50 ms. Each row of the table has new servers, so it inherits no old versions.
import contextlib
import functools
import itertools
import statistics
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import bench
import indexes
import results
import ycsb
from harness import patience, until
from ycsb_servers import Database, Martlet, MongoDB

TENTHS = 10
# Both are multiples of ten, so that all tenths have the same size.
SIZES = {"few": 10_000, "many": max(results.MANY_ROWS, 20_000) // TENTHS * TENTHS}
# About as many jobs as the slower server hands out in a round of the usual length.
JOBS_PER_ROUND_MAX = 1000 * results.SECONDS
# A round changes further tenths until it has so many rows, because one tenth may take only 10 ms.
ROWS_PER_ROUND_MIN = 4000
# An idle server uses CPU time too, so the wait for its background work looks this often.
SETTLE_SECONDS = 0.1


def cost(server: Database, mode: str, rows: int, changes: int, options: dict[str, int]) -> float:
    """The CPU time for each changed row in microseconds, with the background work that follows."""
    before = server.cpu_seconds()
    ycsb.generate(server, mode, rows, changes=changes, **options)
    ycsb.settle(server, seconds=SETTLE_SECONDS)
    return (server.cpu_seconds() - before) * 1e6 / changes


def take_jobs(server: Database, rows: int, workers: int) -> Iterator[float]:
    """All rounds take from one queue, so each finds more taken jobs before its first."""
    jobs = min(rows // (results.ROUNDS + 1), JOBS_PER_ROUND_MAX)
    while True:
        yield cost(server, "take", rows, jobs, {"connections": workers, "from": 0, "to": 1})


def change_tenths(server: Database, rows: int, mode: str) -> Iterator[float]:
    """Takes the tenths in turn, and leaves each with a new state. Deleted rows are put back."""
    def change(state: int) -> float:
        options = {"connections": 1, "to": state + TENTHS}
        figure = cost(server, mode, rows, rows // TENTHS, options | {"from": state})
        if mode == "delete":
            ycsb.generate(server, "fill", rows, states=TENTHS, only=state % TENTHS, **options)
            ycsb.settle(server, seconds=SETTLE_SECONDS)
        return figure

    changes = map(change, itertools.count())
    while True:
        yield statistics.mean(itertools.islice(changes, -(-ROWS_PER_ROUND_MIN * TENTHS // rows)))


@dataclass
class Task:
    name: str
    title: str
    # How many states the rows have at first.
    states: int
    # Yields the figure of each round.
    rounds: Callable[[Database, int], Iterator[float]]


TASKS = [
    Task("take", "taking a job, 1 worker", 1, functools.partial(take_jobs, workers=1)),
    Task("take", "taking a job, 16 workers", 1, functools.partial(take_jobs, workers=16)),
    Task("patch", "patching a tenth", TENTHS, functools.partial(change_tenths, mode="patch")),
    Task("delete", "deleting a tenth", TENTHS, functools.partial(change_tenths, mode="delete")),
]


def fill(server: Database, rows: int, states: int) -> None:
    ycsb.generate(server, "fill", rows, connections=2, states=states)
    ycsb.generate(server, "state-index", rows, connections=1)
    until(lambda: indexes.is_built(server), "the build of the index", patience(600))
    indexes.warm(server)


def measure(kinds: list[type[Database]], task: Task, rows: int) -> list:
    """Returns a row of the table."""
    with contextlib.ExitStack() as stack:
        starts = [functools.partial(kind, cache_mib=indexes.CACHE_MIB) for kind in kinds]
        servers = [stack.enter_context(bench.running(each)) for each in starts]
        for server in servers:
            fill(server, rows, task.states)
        ycsb.settle(*servers)
        rounds = {server.name: task.rounds(server, rows) for server in servers}
        # The first round only warms the caches.
        for each in rounds.values():
            next(each)
        title = f"{task.title}, {rows:,} rows"
        figures = results.alternate(title, next, rounds)
        # A median would leave out the rounds with a compaction or a checkpoint.
        means = {name: [statistics.mean(each)] for name, each in figures.items()}
        longest_turn = servers[0].node.metric("martlet_loop_longest_busy_seconds")
        return [*ycsb.row(title, means), 1000 * longest_turn]


def main() -> None:
    names = {task.name for task in TASKS}
    if set(results.ONLY) - names - set(SIZES):
        sys.exit(f"ONLY takes some of {', '.join([*sorted(names), *SIZES])}.")
    tasks = [task for task in TASKS if task.name in results.ONLY] or TASKS
    sizes = [rows for name, rows in SIZES.items() if name in results.ONLY] or SIZES.values()
    kinds = ycsb.prepare()
    lines = [measure(kinds, task, rows) for rows in sizes for task in tasks]
    peer = f"MongoDB {MongoDB.version()}" if MongoDB in kinds else "MongoDB"
    titles = ["CPU time per changed row, µs", Martlet.name, peer, "Martlet ÷ MongoDB"]
    caption = f"Each cache has {indexes.CACHE_MIB:,} MiB. The turns include those of the fill."
    results.save("conditions", [*titles, "longest turn, ms"], lines, caption)


if __name__ == "__main__":
    main()
