"""A plugin of pytest that seeds each test, and tells the runner in make/stages how it has ended."""

import json
import os
import random
import time

import pytest
from harness import SEED, Node
from harness.busy import BUSY_SECONDS_MAX, BusyTime

FOLDER = os.environ.get("MARTLET_TEST_RECORDS")
ONLY = os.environ.get("MARTLET_ONLY_TEST")

current = {}
# The tests in which an event loop was busy for too long, with its seconds.
busy_tests = {}


def record(kind, **fields):
    if FOLDER:
        with open(f"{FOLDER}/harness.ndjson", "a", encoding="utf-8") as file:
            print(json.dumps(current | {"kind": kind} | fields), file=file)


def record_nodes():
    for node in Node.launched:
        record("node", name=str(node.folder), status=node.status, log=node.log_tail())
        if node.killed_at:
            record("killed", at=node.killed_at)


def record_busy(seconds):
    if current and seconds > busy_tests.get(current["test"], BUSY_SECONDS_MAX):
        busy_tests[current["test"]] = seconds
        record("busy", seconds=seconds)


def pytest_configure():
    BusyTime.listener = record_busy


def pytest_collection_modifyitems(items):
    if ONLY:
        items[:] = [item for item in items if item.nodeid == ONLY]


def pytest_runtest_logstart(nodeid):
    random.seed(f"{SEED} {nodeid}")
    # The nodes that still run belong to a fixture of several tests.
    Node.launched[:] = [node for node in Node.launched if node.process]
    for node in Node.launched:
        node.killed_at = None
    current["test"] = nodeid
    record("began")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(call):
    report = yield
    if report.failed or ONLY and report.skipped:
        record(
            "failed",
            text=report.longreprtext,
            at=time.time(),
            # A wait or a request of the harness fails with a subclass.
            is_mismatch=bool(call.excinfo) and call.excinfo.type is AssertionError,
            # A fixture may judge all tests that have shared it, as it does for a crash.
            objection="its fixtures have failed at their end" if call.when == "teardown" else None,
        )
        record_nodes()
    return report


def pytest_runtest_logfinish():
    # A node that several tests share counts for the one that has raised its gauge.
    for node in Node.launched:
        node.busy.glance()
    record("ended")
    current.clear()


def pytest_terminal_summary(terminalreporter):
    for test, seconds in sorted(busy_tests.items(), key=lambda each: -each[1]):
        terminalreporter.line(f"busy loop: {seconds * 1000:.0f} ms in {test}")


def pytest_keyboard_interrupt():
    record_nodes()


def pytest_sessionfinish(exitstatus):
    codes = pytest.ExitCode
    if exitstatus in (codes.OK, codes.TESTS_FAILED, codes.NO_TESTS_COLLECTED):
        record("complete")
