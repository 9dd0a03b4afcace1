# One node beside MongoDB, with the rows of ycsb.py and the same two indexes.
#
#   make bench bench-docs PARTS=indexes TABLES=indexes
#
# The targets: no operation takes more CPU time than in MongoDB, a lookup takes at most 1.5 times
# as much as among a tenth of the rows, and a build adds at most 256 MiB of memory.
import contextlib
import functools
import itertools
from pathlib import Path

import bench
import results
import ycsb
from commits import peak_mebibytes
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


def build(server: Database, rows: int) -> float:
    """Writes the rows, then builds both indexes. Returns the MiB that the build has added."""
    ycsb.generate(server, "fill", rows, connections=2)
    ycsb.settle(server, seconds=2)
    process = server.processes[0]
    # Lowers the peak to the present resident memory.
    Path(f"/proc/{process.pid}/clear_refs").write_text("5")
    before = peak_mebibytes(process)
    ycsb.generate(server, "index", rows, connections=1)
    until(lambda: is_built(server), "the build of the indexes", patience(600))
    ycsb.settle(server, seconds=2)
    return peak_mebibytes(process) - before


def warm(server: Database) -> None:
    """A build adds no rows to Martlet's cache, whereas MongoDB's then has them all."""
    target = "/v1/scan?limit=5000&keys_only=true"
    page = server.node.get(target) if isinstance(server, Martlet) else {}
    while "next_cursor" in page:
        page = server.node.get(f"{target}&cursor={page['next_cursor']}")


def costs(operation: str, servers: dict[str, Database], rows: int) -> dict[str, list[float]]:
    """The mean CPU time in microseconds, with the background work that follows each round."""
    numbers = {name: itertools.count(1) for name in servers}

    def run_round(server: Database) -> dict[str, float]:
        figure = ycsb.generate(server, operation, rows, connections=16, seconds=results.SECONDS,
                               round=next(numbers[server.name]))
        ycsb.settle(*servers.values())
        return figure

    return ycsb.measure_rounds(operation, run_round, servers)[1]


def measure(kinds: list[type[Database]], rows: int, operations: list[str]) -> dict[str, dict]:
    """The figures of each server for the build and for each operation."""
    with contextlib.ExitStack() as stack:
        starts = {kind.name: functools.partial(kind, cache_mib=CACHE_MIB) for kind in kinds}
        servers = {name: stack.enter_context(bench.running(each)) for name, each in starts.items()}
        memory = {name: [build(server, rows)] for name, server in servers.items()}
        for server in servers.values():
            warm(server)
        return {"build": memory} | {each: costs(each, servers, rows) for each in operations}


def main() -> None:
    kinds = ycsb.prepare()
    few = measure(kinds, ROWS // 10, ["lookup"])
    many = measure(kinds, ROWS, list(OPERATIONS))
    lines = [ycsb.row(f"{title}, µs", many[each]) for each, title in OPERATIONS.items()]
    lines.append(ycsb.row("lookup among a tenth of the rows, µs", few["lookup"]))
    memory = (results.median(many["build"].get(kind.name)) for kind in (Martlet, MongoDB))
    lines.append(["peak of added memory while both indexes are built, MiB", *memory, None])
    peer = f"MongoDB {MongoDB.version()}" if MongoDB in kinds else "MongoDB"
    results.save("indexes", ["CPU time and memory", "Martlet", peer, "Martlet ÷ MongoDB"], lines,
                 f"There are {ROWS:,} rows and 16 connections. Each cache has {CACHE_MIB:,} MiB.")


if __name__ == "__main__":
    main()
