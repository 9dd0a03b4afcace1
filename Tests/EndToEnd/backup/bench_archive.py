"""Measures how far an archive is behind under load, and a restore from it beside a plain one.

    make bench PARTS=archive
"""

import contextlib
import json
import os
import random
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import load
import peers
import results
from archives import SECOND, Archive, stop
from backups import arguments, put, run
from harness import Node, Programs, require
from results import MANY_ROWS, SECONDS

CONNECTIONS = 256
# Several flushes, so that a growing lag would show.
LOAD_SECONDS = 10 * SECONDS
# Spreads the requests of wrk evenly, at a rate per second.
PACING = """
local ffi = require("ffi")
ffi.cdef("int clock_gettime(int, long *);")
local clock, due = ffi.new("long[2]"), nil
function delay()
  ffi.C.clock_gettime(1, clock)
  local now = tonumber(clock[0]) * 1e3 + tonumber(clock[1]) / 1e6
  due = (due or now) + 1e3 / %f
  return math.max(0, due - now)
end
"""


def measure_lag(programs: Programs) -> list[list[object]]:
    request = peers.Request("PUT", lambda n: f"/v1/kv/{peers.key(n)}", lambda _: peers.VALUE)
    archive = Archive(programs, programs.folder / "lag")
    with Node(programs.folder / "loaded") as node, ThreadPoolExecutor(1) as pool:
        highest = load.wrk(node, request, SECONDS, CONNECTIONS)["rate"]
        writer = archive.start([node], "--flush-every", "5s")
        archive.catch_up(writer, node)
        pacing = PACING % (highest / 2)
        running = pool.submit(load.wrk, node, request, LOAD_SECONDS, CONNECTIONS, pacing)
        lags = []
        while not running.done():
            newest = max(archive.words[0].glob("*/*/log/*[0-9]")).name.split("-")[1]
            lags.append(time.time() - int(newest) / SECOND)
            time.sleep(0.2)
        stop(writer)
    return [
        ["highest rate without an archive, PUTs/s", highest],
        ["rate with an archive, PUTs/s", running.result()["rate"]],
        ["largest lag at that rate, s", max(lags)],
    ]


def write(node: Node, numbers: list[int]) -> None:
    for start in range(0, len(numbers), 1000):
        some = numbers[start : start + 1000]
        put(node, "kv", {b"key%09d" % n: random.randbytes(50).hex().encode() for n in some})


def restore(words: list[object]) -> dict[str, float]:
    with tempfile.TemporaryDirectory(dir=results.FOLDER) as folder, Node(Path(folder)) as node:
        start = time.monotonic()
        command = arguments([node], "restore", *words, "--json")
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            answer = json.load(process.stdout)
            usage = os.wait4(process.pid, 0)[2]
        require(answer.get("restored") == MANY_ROWS, f"the restore has failed: {answer}")
        return {"seconds": time.monotonic() - start, "memory": usage.ru_maxrss / 1024}


def measure_restores(programs: Programs) -> list[list[object]]:
    archive, file = Archive(programs, programs.folder / "archive"), programs.folder / "backup"
    with Node(programs.folder / "source") as node:
        write(node, list(range(MANY_ROWS)))
        writer = archive.start([node])
        archive.catch_up(writer, node)
        write(node, random.sample(range(MANY_ROWS), MANY_ROWS))
        archive.catch_up(writer, node)
        stop(writer)
        run([node], "backup", file)
    ways = {"file": [file], "archive": ["--archive", *archive.words]}
    plain, archived = results.alternate("restore, s", restore, ways).values()
    return [
        [f"restore of {MANY_ROWS:,} keys from a file, s", results.median(plain, "seconds")],
        ["from an archive with as many changes, s", results.median(archived, "seconds")],
        ["ratio", results.ratio(archived, plain, "seconds")],
        ["memory of that command, MiB", results.median(archived, "memory")],
    ]


def main() -> None:
    results.FOLDER.mkdir(parents=True, exist_ok=True)
    with (
        tempfile.TemporaryDirectory(dir=results.FOLDER) as folder,
        contextlib.closing(Programs(Path(folder), "")) as programs,
    ):
        rows = measure_lag(programs) + measure_restores(programs)
    results.save("archive", ["one node, and an archive in a directory", "result"], rows)


if __name__ == "__main__":
    main()
