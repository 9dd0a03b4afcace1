# One node beside MongoDB, in the mixes of YCSB, with ten times more data than cache.
#
#   make bench-fill                 only writes the rows; the machine may be busy
#   make bench bench-docs PARTS=ycsb TABLES=ycsb
#   make bench PARTS=ycsb ONLY=A,E  some of: A, B, C, E
#
# The filled data stays in .build/bench/ycsb until the rows or the server's program change. Each run
# works on a copy, so that all runs begin alike.
import contextlib
import hashlib
import itertools
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import bench
import peers
import results
from harness import MIB, patience, require, require_program, until
from ycsb_servers import Database, Martlet, MongoDB

ROWS = 50 * results.ROWS
# The sizes that ycsb_rows.h generates.
KEY_BYTES, ROW_BYTES = 23, 280
DATA_MIB = ROWS * (KEY_BYTES + ROW_BYTES) // MIB
# MongoDB accepts no cache below 256 MiB.
CACHE_MIB = max(256, DATA_MIB // 10)
# A mix has to last a minute, so that flushes and one of MongoDB's checkpoints fall into it.
SECONDS = 2 * results.SECONDS
# The percentages of YCSB's core workloads. The remaining operations read one row.
MIXES = {"A": {"update": 50}, "B": {"update": 5}, "C": {}, "E": {"scan": 95, "insert": 5}}
# Servers are idle if together they use less than this share of a core.
IDLE_SHARE = 0.1
FOLDER = Path(bench.FOLDER, "ycsb")
GENERATOR = FOLDER / "ycsb_load"
SOURCES = Path(__file__).parents[1] / "generators"


def generate(server: Database, mode: str, rows: int = ROWS, **options: int) -> dict[str, float]:
    settings = (f"{name}={value}" for name, value in options.items())
    words = [GENERATOR, server.name, mode, f"port={server.port}", f"rows={rows}", *settings]
    run = subprocess.run(words, stdout=subprocess.PIPE)
    require(run.returncode == 0, f"The load has failed. See the log in {server.folder}.")
    return json.loads(run.stdout)


def settle(*servers: Database, seconds: float = 0.5) -> None:
    """Waits until the servers have finished their compactions and other background work."""
    def is_idle() -> bool:
        used = results.timed(
            lambda: time.sleep(seconds), lambda: sum(each.cpu_seconds() for each in servers))
        return used < IDLE_SHARE * seconds and not any(each.has_jobs() for each in servers)

    until(is_idle, "the end of the background work", patience(600))


def fill(kind: type[Database]) -> Path:
    """Returns the data directory of a stopped server with all rows."""
    server = kind(FOLDER / f"{ROWS}-rows", bench.PORT, CACHE_MIB)
    headers = b"".join(path.read_bytes() for path in sorted(SOURCES.glob("ycsb_*.h")))
    origin = f"{kind.fingerprint()} {hashlib.sha256(headers).hexdigest()}"
    stamp = Path(server.folder, "filled-by")
    if stamp.exists() and stamp.read_text() == origin:
        return server.data
    if stamp.parent.exists():
        stamp.unlink(missing_ok=True)
        shutil.rmtree(server.folder)
    bench.say(f"Filling {server.name} with {ROWS:,} rows in {server.folder}")
    try:
        server.start()
        generate(server, "fill", connections=2)
        settle(server, seconds=2)
        bench.say(f"{server.name} needed {server.cpu_seconds():.0f} s of CPU time")
        server.shut_down()
    finally:
        server.kill()
    stamp.write_text(origin)
    return server.data


@contextlib.contextmanager
def running_copy(kind: type[Database], data: Path) -> Iterator[Database]:
    """Removes the copy afterwards, but leaves the log until the next run."""
    server = kind(FOLDER / "run", bench.PORT, CACHE_MIB)
    if os.path.exists(server.folder):
        shutil.rmtree(server.folder)
    try:
        shutil.copytree(data, server.data)
        # Otherwise the kernel would write the copy during the first rounds.
        os.sync()
        server.start()
        yield server
    finally:
        server.kill()
        shutil.rmtree(server.data)


def row(title: str, figures: dict[str, list], what: str = "rate") -> list:
    return results.row(title, figures[Martlet.name], figures.get(MongoDB.name), what)


def measure_rounds(
    title: str, run_round: Callable[[Database], dict[str, float]], servers: dict[str, Database]
) -> tuple[dict[str, list], dict[str, list]]:
    """Returns the rounds of each server, and its CPU time per operation in microseconds."""
    # The first round only warms the caches.
    for server in servers.values():
        run_round(server)
    before = {name: server.cpu_seconds() for name, server in servers.items()}
    rounds = results.alternate(title, run_round, servers)
    # A median would leave out the rounds with a compaction or a checkpoint.
    costs = {
        name: [(each.cpu_seconds() - before[name]) * 1e6 / sum(r["count"] for r in rounds[name])]
        for name, each in servers.items()}
    return rounds, costs


def measure_mix(mix: str, servers: dict[str, Database]) -> Iterator[list]:
    # Both servers get the same operations in a round, and no two rounds have the same.
    first = 1 + list(MIXES).index(mix) * (results.ROUNDS + 1)
    numbers = {name: itertools.count(first) for name in servers}

    def run_round(server: Database) -> dict[str, float]:
        figure = generate(server, "mix", connections=64, seconds=SECONDS,
                          round=next(numbers[server.name]), **MIXES[mix])
        settle(*servers.values())
        return figure

    rounds, costs = measure_rounds(f"mix {mix}", run_round, servers)
    yield row(f"{mix}: operations/s", rounds)
    yield row(f"{mix}: p99, ms", rounds, "p99")
    yield row(f"{mix}: CPU time per operation, µs", costs)


def measure(filled: dict[type[Database], Path]) -> None:
    with contextlib.ExitStack() as stack:
        servers = {kind.name: stack.enter_context(running_copy(kind, data))
                   for kind, data in filled.items()}
        settle(*servers.values(), seconds=2)
        disk = {name: [each.data_bytes() / MIB] for name, each in servers.items()}
        rows = [line for mix in results.ONLY or MIXES for line in measure_mix(mix, servers)]
        memory = {name: [each.resident_bytes() / MIB] for name, each in servers.items()}
    rows.append(row("disk usage at the start, without logs, MiB", disk))
    rows.append(row("resident memory at the end, MiB", memory))
    peer = f"MongoDB {MongoDB.version()}" if MongoDB in filled else "MongoDB"
    results.save("ycsb", ["one node", "Martlet", peer, "ratio"], rows, (
        f"There are {ROWS:,} rows of {ROW_BYTES} bytes, or {DATA_MIB:,} MiB with their keys. "
        f"Each cache has {CACHE_MIB:,} MiB, and a round lasts {SECONDS} s."))


def prepare() -> list[type[Database]]:
    """Builds the generator, and returns the servers that are installed."""
    require_program()
    kinds = [Martlet, MongoDB]
    if not peers.find(MongoDB.programs[0]):
        bench.say("MongoDB is left out. Install micromamba, or set MONGOD to the path of mongod.")
        kinds.remove(MongoDB)
    FOLDER.mkdir(parents=True, exist_ok=True)
    source = SOURCES / "ycsb_load.cpp"
    subprocess.run(["g++", "-std=c++17", "-O2", "-o", GENERATOR, source], check=True)
    return kinds


def main() -> None:
    if set(results.ONLY) - set(MIXES):
        sys.exit(f"ONLY takes some of {', '.join(MIXES)}.")
    filled = {kind: fill(kind) for kind in prepare()}
    if sys.argv[1:] != ["fill"]:
        measure(filled)


if __name__ == "__main__":
    main()
