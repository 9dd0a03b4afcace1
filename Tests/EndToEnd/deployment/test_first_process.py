"""Every command ends on a signal, also as the first process of a container."""

import os
import signal
import socket
import subprocess
from pathlib import Path

import pytest
from harness import WAIT_SECONDS

AS_FIRST_PROCESS = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]


@pytest.fixture(autouse=True)
def permitted():
    if subprocess.run([*AS_FIRST_PROCESS, "true"], capture_output=True).returncode:
        pytest.skip("namespaces need root with CAP_SYS_ADMIN")


def signal_from_outside(outer, number):
    """Returns the exit status, which unshare passes on."""
    pid = outer.process.pid
    os.kill(int(Path(f"/proc/{pid}/task/{pid}/children").read_text()), number)
    return outer.wait()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=lambda number: number.name)
@pytest.mark.parametrize("words", ["kv watch a", "kv get a", "backup copy.ndjson"])
def test_a_command_that_waits_for_a_node(programs, words, number):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(WAIT_SECONDS)
        programs.url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        # A shell starts its background jobs with SIGINT ignored, and the tests may be one.
        command = ["env", "--default-signal", "martlet", *words.split()]
        outer = programs.start(*AS_FIRST_PROCESS, *command)
        with silent.accept()[0]:
            assert signal_from_outside(outer, number) == 128 + number
    assert not list(programs.folder.glob("copy*"))


def test_a_watch_that_has_run_a_command(programs, node):
    outer = programs.start(*AS_FIRST_PROCESS, "martlet", "kv", "watch", "a", "--exec", "echo ran")
    outer.await_that(lambda: node.succeed("PUT", "/v1/kv/a", b"1") and "ran" in outer.text, "run")
    assert signal_from_outside(outer, signal.SIGTERM) == 128 + signal.SIGTERM
