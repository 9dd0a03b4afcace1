"""A plugin of pytest that seeds each test, and tells the runner in make/stages how it has ended."""

import json
import os
import random
import time

import pytest
from harness import SEED, Node

FOLDER = os.environ.get("MARTLET_TEST_RECORDS")
ONLY = os.environ.get("MARTLET_ONLY_TEST")

current = {}


def record(kind, **fields):
    if FOLDER:
        with open(f"{FOLDER}/harness.ndjson", "a", encoding="utf-8") as file:
            print(json.dumps(current | {"kind": kind} | fields), file=file)


def record_nodes():
    for node in Node.launched:
        record("node", name=str(node.folder), status=node.status, log=node.log_tail())
        if node.killed_at:
            record("killed", at=node.killed_at)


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
    record("ended")
    current.clear()


def pytest_keyboard_interrupt():
    record_nodes()


def pytest_sessionfinish(exitstatus):
    codes = pytest.ExitCode
    if exitstatus in (codes.OK, codes.TESTS_FAILED, codes.NO_TESTS_COLLECTED):
        record("complete")
