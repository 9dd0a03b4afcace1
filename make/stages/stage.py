"""Runs stages within their limits of time, and describes how each has ended."""

import contextlib
import os
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from .keeper import kept
from .records import Records, Test

LOGS = Path(".build/stages")
#: Stages that run side by side wait about half of their time.
LANES = min(8, 2 * len(os.sched_getaffinity(0)))
#: The most that a report shows of one stage; its log has the rest.
EXCERPT_LINES, TESTS_SHOWN, COLUMNS = 60, 10, 400
#: The closing lines of Swift Testing, pytest and the simulator.
RESULT = re.compile(r"Test run with |^\d+ (passed|failed)|^\d+ worlds")
#: The lines with which a crash, an error outside the tests of pytest, or a bad world begins.
FAILURE = re.compile(r"recorded an issue|Fatal error|Program crashed| crashed:$|^E |^BAD ")
LINES_AFTER_FAILURE = 8


def say(*lines: str) -> None:
    print("".join(f"{line[:COLUMNS]}\n" for line in lines), end="", flush=True)


@dataclass
class Stage:
    name: str
    log: Path
    status: int
    seconds: float
    records: Records
    #: The limit for which it was ended.
    hang: str | None

    @property
    def failures(self) -> list[Test]:
        return [test for test in self.records.tests.values() if test.messages or test.is_running]

    @property
    def has_passed(self) -> bool:
        return not (self.status or self.hang or self.failures)

    @property
    def is_explained(self) -> bool:
        """Whether nothing has gone wrong but its failed tests."""
        return self.records.is_complete and bool(self.failures) and not self.hang

    @property
    def is_empty(self) -> bool:
        return self.records.is_complete and not self.records.tests

    def report(self) -> list[str]:
        lines = self.log.read_text("utf-8", "replace").splitlines()
        if self.has_passed:
            results = [line for line in lines if RESULT.search(line)]
            return [f"== {self.log.stem} passed in {self.seconds:.0f} s", *results[-1:]]
        shown = [
            f"== {self.log.stem} FAILED in {self.seconds:.0f} s with status {self.status}; "
            f"see {self.log}, or run: make {self.name}"
        ]
        if self.hang:
            shown.append(f"It hangs: {self.hang}.")
        for test in sorted(self.failures, key=lambda test: not test.messages)[:TESTS_SHOWN]:
            shown += test.report() + ["   It has not ended."] * test.is_running
        if not self.is_explained:
            starts = [index for index, line in enumerate(lines) if FAILURE.search(line)]
            wanted = {start + step for start in starts for step in range(LINES_AFTER_FAILURE + 1)}
            found = [line for index, line in enumerate(lines) if index in wanted]
            shown += found[:EXCERPT_LINES] or lines[-EXCERPT_LINES:]
        return shown


@dataclass
class Runner:
    make: list[str]
    test_seconds: float
    stage_seconds: float

    def run(self, name: str, suffix: str = "", **variables: str) -> Stage:
        """Runs one stage, and prints its report. The suffix sets its log apart."""
        began, path = time.monotonic(), LOGS / f"{name}{suffix}.log"
        folder = (LOGS / "records" / name).absolute()
        records = Records(folder)
        # A pipe would stay open for as long as any process that the stage has left behind.
        with path.open("w", encoding="utf-8") as log:
            process = subprocess.Popen(
                kept([*self.make, name]),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=os.environ | variables | {"MARTLET_TEST_RECORDS": str(folder)},
            )
        try:
            hang = self.watch(process, records)
        finally:
            process.terminate()
            process.wait()
        records.read()
        stage = Stage(name, path, process.returncode, time.monotonic() - began, records, hang)
        say(*([f"== {name} has no such test"] if stage.is_empty else stage.report()))
        return stage

    def run_side_by_side(self, names: list[str], suffix: str = "", **variables: str) -> list[Stage]:
        pool = ThreadPoolExecutor(LANES)
        try:
            return list(pool.map(lambda name: self.run(name, suffix, **variables), names))
        finally:
            # After Ctrl-C no further stage begins.
            pool.shutdown(cancel_futures=True)

    def watch(self, process: subprocess.Popen[bytes], records: Records) -> str | None:
        """Waits for the end of the process, or returns the limit that it has exceeded."""
        began = progressed = time.monotonic()
        while time.monotonic() < began + self.stage_seconds:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(1)
                return None
            before = records.progress
            records.read()
            if records.progress > before or not before:
                progressed = time.monotonic()
            elif time.monotonic() > progressed + self.test_seconds:
                return f"no test has ended for {self.test_seconds:.0f} s"
        return f"the stage has not ended after {self.stage_seconds:.0f} s"
