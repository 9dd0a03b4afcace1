"""Runs the groups of stages in their order, and the stages of one group side by side.

    python3 -m make.stages MAKE ALONE 'SIDE BY SIDE' ALONE ...

A failed stage stops no other one.
"""

import argparse
import shlex
import sys

from .level import Level
from .stage import LOGS, Runner, say
from .stress import stress

#: Longer than the usual wait of a test with MARTLET_PATIENCE=3, whose failure explains more.
TEST_SECONDS = 480
#: The slowest stage of `make test-all` takes half of this on two cores.
STAGE_SECONDS = 2700


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("make", type=shlex.split)
    parser.add_argument("groups", nargs="+", type=str.split)
    parser.add_argument("--pure", type=str.split, default=[], help="get no second attempts")
    parser.add_argument("--stress", type=int, metavar="RUNS")
    parser.add_argument("--test-seconds", type=float, default=TEST_SECONDS)
    parser.add_argument("--stage-seconds", type=float, default=STAGE_SECONDS)
    options = parser.parse_intermixed_args()
    if options.stress is not None and options.stress < 1:
        parser.error("Set RUNS to at least 1.")
    runner = Runner(options.make, options.test_seconds, options.stage_seconds)
    say(f"== The output of each stage is written to {LOGS}/")
    if options.stress:
        return 0 if stress(runner, options.groups, options.stress) else 1
    return 0 if Level(runner, options.pure).run(options.groups) else 1


if __name__ == "__main__":
    sys.exit(main())
