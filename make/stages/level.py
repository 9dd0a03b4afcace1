"""Runs the stages of one level of the checks, with second attempts, and sums them up."""

import time

from .records import Test
from .stage import LOGS, Runner, Stage, say

#: More unsteady tests than these are no accident.
UNSTEADY_MAX = 5
#: An event loop should poll within this CPU time, as in Tests/EndToEnd/harness/busy.py.
BUSY_SECONDS_MAX = 0.05
BUSY_TESTS_SHOWN = 5


def report_busy_loops(stages: list[Stage]) -> None:
    """Names the worst tests, and lists all in a file. A slow machine must not fail the run."""
    tests = [(test, stage) for stage in stages for test in stage.records.tests.values()]
    lines = [
        f"== busy loop: {test.busy_seconds * 1000:.0f} ms in {test.name} of {stage.name}"
        for test, stage in sorted(tests, key=lambda each: -each[0].busy_seconds)
        if test.busy_seconds > BUSY_SECONDS_MAX
    ]
    path = LOGS / "busy-loops.txt"
    path.write_text("".join(f"{line}\n" for line in lines), "utf-8")
    if lines:
        say("", *lines[:BUSY_TESTS_SHOWN])
    if len(lines) > BUSY_TESTS_SHOWN:
        say(f"== {path} has all {len(lines)} tests above {BUSY_SECONDS_MAX * 1000:.0f} ms")


class Level:
    def __init__(self, runner: Runner, pure: list[str]) -> None:
        self.runner, self.pure = runner, pure
        self.failed: list[Stage] = []
        #: The first failures of the tests that have passed alone.
        self.unsteady: list[Test] = []

    def run(self, groups: list[list[str]]) -> bool:
        began = time.monotonic()
        stages: list[Stage] = []
        for group in groups:
            for stage in self.runner.run_side_by_side(group):
                stages.append(stage)
                if not stage.has_passed and not self.passes_alone(stage):
                    self.failed.append(stage)
        for test in self.unsteady:
            say("", "== An unsteady test has failed like this, and passed alone", *test.report())
        for stage in self.failed:
            say("", *stage.report())
        report_busy_loops(stages)
        minutes, names = (time.monotonic() - began) / 60, [stage.name for stage in self.failed]
        total = f"== {sum(map(len, groups))} stages in {minutes:.1f} minutes, {len(names)} failed"
        say("", " ".join([total, *names]), *(f"== unsteady: {test.name}" for test in self.unsteady))
        if self.unsteady:
            say("== Find the cause with: make stress CASE=word RUNS=20")
        return not self.failed

    def passes_alone(self, stage: Stage) -> bool:
        """Gives each failed test a second attempt, if all of them deserve one."""
        tests = stage.failures
        if stage.name in self.pure or not stage.is_explained or any(t.finality for t in tests):
            return False
        if len(self.unsteady) + len(tests) > UNSTEADY_MAX:
            say(f"== {stage.name} is not tried again: more than {UNSTEADY_MAX} tests have failed")
            return False
        for number, test in enumerate(tests, 1):
            say(f"== {test.name} runs once more, alone")
            again = self.runner.run(stage.name, f".again{number}", MARTLET_ONLY_TEST=test.selector)
            if not again.has_passed or test.name not in again.records.tests:
                return False
            self.unsteady.append(test)
        return True
