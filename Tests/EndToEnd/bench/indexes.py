# One node beside MongoDB, with the rows of ycsb.py and the same two indexes.
#
#   make bench bench-docs PARTS=indexes TABLES=indexes
#
# The targets: no operation takes more CPU time than in MongoDB, and a lookup takes at most 1.5
# times as much as among a tenth of the rows.
import contextlib
import functools
import itertools
from collections.abc import Iterator

import bench
import results
import ycsb
from harness import patience, until
from ycsb_servers import Database, Martlet, MongoDB

# With fewer rows, some of the 256 cities would not fill a page.
ROWS = max(results.MANY_ROWS, 25_000)
# A million rows fit into it with their indexes.
CACHE_MIB = 1024
OPERATIONS = {"lookup": "lookup", "page": "sorted page of 50", "update": "durable update"}


def is_built(server: Database) -> bool:
    """MongoDB responds only after a build."""
    indexes = server.node.get("/v1/indexes")["indexes"] if isinstance(server, Martlet) else []
    return all(index["state"] == "ready" for index in indexes)


@contextlib.contextmanager
def indexed(kind: type[Database], rows: int) -> Iterator[Database]:
    with bench.running(functools.partial(kind, cache_mib=CACHE_MIB)) as server:
        ycsb.generate(server, "fill", rows, connections=2)
        ycsb.generate(server, "index", rows, connections=1)
        until(lambda: is_built(server), "the build of the indexes", patience(600))
        ycsb.settle(server, seconds=2)
        yield server


def costs(operation: str, servers: dict[str, Database], rows: int) -> dict[str, list[float]]:
    """The mean CPU time in microseconds, with the background work that follows each round."""
    numbers = {name: itertools.count(1) for name in servers}

    def run_round(server: Database) -> dict[str, float]:
        figure = ycsb.generate(server, operation, rows, connections=16, seconds=ycsb.SECONDS,
                               round=next(numbers[server.name]))
        ycsb.settle(*servers.values())
        return figure

    return ycsb.measure_rounds(operation, run_round, servers)[1]


def measure(kinds: list[type[Database]], rows: int, titles: dict[str, str]) -> list[list]:
    with contextlib.ExitStack() as stack:
        servers = {kind.name: stack.enter_context(indexed(kind, rows)) for kind in kinds}
        return [ycsb.row(title, costs(each, servers, rows)) for each, title in titles.items()]


def main() -> None:
    kinds = ycsb.prepare()
    lines = measure(kinds, ROWS, OPERATIONS)
    lines += measure(kinds, ROWS // 10, {"lookup": "lookup among a tenth of the rows"})
    peer = f"MongoDB {MongoDB.version()}" if MongoDB in kinds else "MongoDB"
    results.save("indexes", ["CPU time, µs", "Martlet", peer, "Martlet ÷ MongoDB"], lines,
                 f"There are {ROWS:,} rows and 16 connections. Each cache has {CACHE_MIB:,} MiB.")


if __name__ == "__main__":
    main()
