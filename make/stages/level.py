"""Runs the stages of one level of the checks, with second attempts, and sums them up."""

import time

from .records import Test
from .stage import Runner, Stage, say

#: More unsteady tests than these are no accident.
UNSTEADY_MAX = 5


class Level:
    def __init__(self, runner: Runner, pure: list[str]) -> None:
        self.runner, self.pure = runner, pure
        self.failed: list[Stage] = []
        #: The first failures of the tests that have passed alone.
        self.unsteady: list[Test] = []

    def run(self, groups: list[list[str]]) -> bool:
        began = time.monotonic()
        for group in groups:
            for stage in self.runner.run_side_by_side(group):
                if not stage.has_passed and not self.passes_alone(stage):
                    self.failed.append(stage)
        for test in self.unsteady:
            say("", "== An unsteady test has failed like this, and passed alone", *test.report())
        for stage in self.failed:
            say("", *stage.report())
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
