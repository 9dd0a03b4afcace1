"""Tests that fail on purpose, for test_stages.py. Most would pass a second attempt."""

import os
import random
import signal
import subprocess
from pathlib import Path

import pytest
from harness import WAIT_SECONDS, busy, require, verdict


@pytest.fixture
def is_first(request):
    """Notes each attempt, and a random number of it, in the current folder."""
    path = Path(f"{request.node.name}.attempts")
    with path.open("a") as attempts:
        print(random.random(), file=attempts)
    return len(path.read_text().split()) == 1


def test_passes(is_first):
    assert is_first


def test_stumbles(start, is_first):
    start()
    require(not is_first, "no answer")


@pytest.mark.parametrize("number", range(6))
def test_many(is_first, number):
    assert not is_first


def test_always(is_first):
    require(False, "wrong again")


def test_crash(start, is_first):
    if is_first:
        node = start()
        node.stop()
        # Swift's handler would let the node go on after a signal from outside.
        node.variables["SWIFT_BACKTRACE"] = "enable=no"
        node.start()
        node.process.send_signal(signal.SIGABRT)
        node.process.wait(WAIT_SECONDS)
        node.get("/v1/status")


def test_loss(start, is_first):
    node = start()
    node.succeed("PUT", "/v1/kv/a", "1")
    node.kill()
    if is_first:
        node.data = node.folder / "empty"
    node.start()
    assert node.get("/v1/count")["count"] == 1


def test_checker(is_first):
    with verdict():
        assert not is_first


def test_turn(start):
    """No node has a long turn on request, so a gauge that is always 1 stands in for it."""
    busy.GAUGE = "martlet_build_info.*"
    start()


def test_exit(is_first):
    if is_first:
        os._exit(1)


def test_hang(is_first):
    """Its orphan has a session of its own."""
    if is_first:
        subprocess.run(["sh", "-c", "setsid sleep 900 & echo $! > orphan"], check=True)
        signal.sigtimedwait({signal.SIGUSR1}, 900)
