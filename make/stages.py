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
from typing import TextIO

LOGS = Path(".build/stages")
# Stages that run side by side wait about half of their time.
LANES = min(8, 2 * len(os.sched_getaffinity(0)))
# A stage that hangs must not keep the later ones from running. The slowest takes a third of this.
STAGE_SECONDS = 2700 * float(os.environ.get("MARTLET_PATIENCE") or 1)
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


def wait(process: subprocess.Popen[bytes], log: TextIO) -> int:
    try:
        return process.wait(STAGE_SECONDS)
    except subprocess.TimeoutExpired:
        process.terminate()
        print(f"\nFAILED: no end after {STAGE_SECONDS:.0f} s; try MARTLET_PATIENCE=3", file=log)
        return 1


def run(make: list[str], name: str) -> Stage:
    """Runs one stage, and prints only its result."""
    began, path = time.monotonic(), LOGS / f"{name}.log"
    # A pipe would stay open for as long as any process that the stage has left behind.
    with open(path, "w", encoding="utf-8") as log:
        process = subprocess.Popen([*make, name], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        status = wait(process, log)
    lines = path.read_text("utf-8", "replace").splitlines()
    stage = Stage(name, status, time.monotonic() - began, lines)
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
    status = subprocess.call([*options.make, options.first], stdin=subprocess.DEVNULL)
    stages = [Stage(options.first, status, time.monotonic() - began, [])]
    print(stages[0].heading())
    if status:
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
