"""Runs targets of the Makefile as stages: each prints its time, and failures are listed at the end.

    stages.py MAKE --first BUILD ALONE 'SIDE BY SIDE' ALONE ...

The arguments run in their order, and the stages of one argument side by side. A failed stage stops
no other one, except for the first: without a build there is nothing to test.
"""

import argparse
import os
import re
import shlex
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

LOGS = Path(".build/stages")
# Stages that run side by side wait about half of their time.
LANES = min(8, 2 * len(os.sched_getaffinity(0)))
# The most lines of one stage in the list of failures; its log has the rest.
EXCERPT_LINES = 60
# The closing lines of Swift Testing, pytest and the simulator.
RESULT = re.compile(r"Test run with |^\d+ (passed|failed)|^\d+ worlds")
# The lines with which a failure begins, in Swift Testing, a crash, pytest and the simulator.
FAILURE = re.compile(r"recorded an issue|Fatal error|Program crashed| crashed:$|^E |^FAILED|^BAD ")
LINES_AFTER_FAILURE = 4


@dataclass
class Stage:
    name: str
    status: int
    seconds: float
    lines: list[str]

    def heading(self) -> str:
        outcome = "FAILED" if self.status else "passed"
        return f"== {self.name} {outcome} in {self.seconds:.0f} s"

    def excerpt(self) -> list[str]:
        starts = [index for index, line in enumerate(self.lines) if FAILURE.search(line)]
        wanted = {start + step for start in starts for step in range(LINES_AFTER_FAILURE + 1)}
        found = [line for index, line in enumerate(self.lines) if index in wanted]
        return [line[:400] for line in found[:EXCERPT_LINES] or self.lines[-EXCERPT_LINES:]]


def run(make: list[str], name: str, is_shown: bool = False) -> Stage:
    """Runs one stage. Unless it is shown, only its result is printed."""
    began = time.monotonic()
    lines = []
    with (
        open(LOGS / f"{name}.log", "w", buffering=1, encoding="utf-8") as log,
        subprocess.Popen(
            [*make, name], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, encoding="utf-8", errors="replace",
        ) as process,
    ):
        for line in process.stdout or []:
            log.write(line)
            lines.append(line.rstrip("\n"))
            if is_shown:
                print(line, end="", flush=True)
    stage = Stage(name, process.returncode, time.monotonic() - began, lines)
    results = [line for line in lines if RESULT.search(line)]
    print("\n".join([stage.heading(), *results[-1:]]), flush=True)
    return stage


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("make", type=shlex.split)
    parser.add_argument("--first", required=True)
    parser.add_argument("groups", nargs="+", type=str.split)
    options = parser.parse_intermixed_args()
    LOGS.mkdir(parents=True, exist_ok=True)
    began = time.monotonic()
    stages = [run(options.make, options.first, is_shown=True)]
    if stages[0].status:
        return 1
    print(f"== The output of each stage is written to {LOGS}/", flush=True)
    make = [*options.make, "--old-file", options.first]
    for group in options.groups:
        pool = ThreadPoolExecutor(LANES)
        try:
            stages += pool.map(lambda name: run(make, name), group)
        finally:
            # After Ctrl-C no further stage begins.
            pool.shutdown(cancel_futures=True)
    failed = [stage for stage in stages if stage.status]
    for stage in failed:
        print(f"\n{stage.heading()}; see {LOGS}/{stage.name}.log, or run: make {stage.name}")
        print("\n".join(stage.excerpt()))
    minutes = (time.monotonic() - began) / 60
    names = "".join(f" {stage.name}" for stage in failed)
    print(f"\n== {len(stages)} stages in {minutes:.1f} minutes, {len(failed)} failed{names}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
