"""Repeats stages with new seeds beside busy programs, and counts the failures of each test."""

import contextlib
import os
import random
import subprocess
from collections import defaultdict
from collections.abc import Iterator

from .keeper import kept
from .stage import Runner, say


@contextlib.contextmanager
def busy_cores() -> Iterator[None]:
    with contextlib.ExitStack() as programs:
        for _ in os.sched_getaffinity(0):
            program = programs.enter_context(subprocess.Popen(kept(["sha256sum", "/dev/zero"])))
            programs.callback(program.terminate)
        yield


def stress(runner: Runner, groups: list[list[str]], runs: int) -> bool:
    seeds_of_failures: dict[str, list[str]] = defaultdict(list)
    tests: set[str] = set()
    with busy_cores():
        for number in range(1, runs + 1):
            seed = os.environ.get("MARTLET_TEST_SEED") or str(random.getrandbits(32))
            say(f"== Run {number} of {runs}, with MARTLET_TEST_SEED={seed}")
            for group in groups:
                for stage in runner.run_side_by_side(group, f".{number}", MARTLET_TEST_SEED=seed):
                    tests.update(stage.records.tests)
                    if stage.is_empty:
                        group.remove(stage.name)
                    elif not stage.has_passed:
                        for name in [test.name for test in stage.failures] or [stage.name]:
                            seeds_of_failures[name].append(seed)
            if not any(groups):
                say("== No test has this word in its name. Correct CASE, or name its STAGES.")
                return False
    say("", f"== {len(tests)} tests ran {runs} times, and {len(seeds_of_failures)} of them failed")
    for name, seeds in seeds_of_failures.items():
        say(f"== {len(seeds)} of {runs} runs failed: {name}, with the seeds {' '.join(seeds)}")
    return not seeds_of_failures
