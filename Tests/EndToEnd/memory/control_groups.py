"""Nodes in control groups, whose limit of memory the kernel enforces."""

import contextlib
import itertools
import os
import re
import unittest
from pathlib import Path

from harness import Node, until

GROUPS = Path("/sys/fs/cgroup")
NUMBERS = itertools.count(1)


def place_and_files(limit):
    """The folder for new groups, and the content of their files. Swap would hide a shortage."""
    if own := re.search(r"(?m)^\d+:memory:/(.*)", Path("/proc/self/cgroup").read_text()):
        return GROUPS / "memory" / own[1], {"limit_in_bytes": limit, "swappiness": 0}
    # In version 2, a group that has processes cannot pass a controller on.
    return GROUPS, {"max": limit, "swap.max": 0}


@contextlib.contextmanager
def limited(mebibytes):
    """Yields the words that run a command in a new group."""
    place, files = place_and_files(mebibytes << 20)
    group = place / f"martlet-test-{os.getpid()}-{next(NUMBERS)}"
    try:
        group.mkdir()
    except OSError as error:
        raise unittest.SkipTest(f"a control group needs root: {error}") from None
    try:
        if not (group / f"memory.{next(iter(files))}").exists():
            raise unittest.SkipTest("new control groups have no controller of memory")
        for name, value in files.items():
            # A kernel without swap lacks the second file.
            if (group / f"memory.{name}").exists():
                (group / f"memory.{name}").write_text(str(value))
        yield ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")]
    finally:
        until(lambda: not (group / "cgroup.procs").read_text(), "the end of the group's processes")
        group.rmdir()


class LimitedNode(Node):
    """A node with the default settings for its memory."""

    cores = ()

    def __init__(self, folder, words, *options):
        super().__init__(folder, *options)
        self.words = words

    def command(self):
        return [*self.words, *super().command()]

    @property
    def peak_mebibytes(self):
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10
