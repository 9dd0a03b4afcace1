"""A node behind the recording proxy tap.py. Each of its responses must match openapi.yaml."""

import contextlib
import subprocess

import pytest
from harness import WAIT_SECONDS
from tools import DESCRIPTION, script, succeed


@pytest.fixture
def recorded(start):
    """A function whose `with` block gets the URL of the proxy, and ends with the check."""

    @contextlib.contextmanager
    def record(*options, every_operation=False):
        node = start(*options)
        exchanges = node.folder / "exchanges.ndjson"
        command = script("tap.py", node.port, exchanges)
        with subprocess.Popen(command, stdout=subprocess.PIPE) as tap:
            try:
                yield f"http://127.0.0.1:{int(tap.stdout.readline())}"
                tap.terminate()
                assert tap.wait(WAIT_SECONDS) == 0
            finally:
                tap.kill()
        flags = ["--every-operation"] if every_operation else []
        succeed(*script("check_exchanges.py", DESCRIPTION, exchanges, *flags))

    return record
