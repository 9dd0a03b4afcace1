"""Runs a command, and ends all its descendants when it ends or when this process gets a signal.

A node may have a session of its own, and may outlive its test. So this process adopts the orphans
below it, and kills only its own children, whose numbers no other process can have.
"""

import contextlib
import ctypes
import os
import signal
import sys
import time
from pathlib import Path

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
STOPS = {signal.SIGTERM, signal.SIGINT, signal.SIGHUP}
#: The time in which an interrupted test can report, and remove its files and network interfaces.
GRACE_SECONDS = 15
#: A process that waits for a dead disk survives even SIGKILL.
KILL_SECONDS = 30


def kept(command: list[str]) -> list[str]:
    return [sys.executable, __file__, *command]


def children() -> list[int]:
    found = []
    for name in filter(str.isdigit, os.listdir("/proc")):
        # The process may have ended, or belong to another user.
        with contextlib.suppress(OSError):
            fields = Path("/proc", name, "stat").read_bytes().rpartition(b")")[2].split()
            if int(fields[1]) == os.getpid():
                found.append(int(name))
    return found


def reap() -> dict[int, int]:
    """Returns the exit statuses of the children that have ended."""
    ended = {}
    with contextlib.suppress(ChildProcessError):
        while (child := os.waitpid(-1, os.WNOHANG))[0]:
            ended[child[0]] = os.waitstatus_to_exitcode(child[1])
    return ended


def await_end(pid: int) -> int:
    while signal.sigwait({signal.SIGCHLD, *STOPS}) == signal.SIGCHLD:
        if (status := reap().get(pid)) is not None:
            return status
    os.killpg(pid, signal.SIGTERM)
    deadline = time.monotonic() + GRACE_SECONDS
    while pid in map(os.getpgid, children()) and time.monotonic() < deadline:
        signal.sigtimedwait({signal.SIGCHLD}, 0.1)
        reap()
    return -signal.SIGTERM


def kill_descendants() -> None:
    deadline = time.monotonic() + KILL_SECONDS
    while rest := children():
        if time.monotonic() > deadline:
            sys.exit(f"The processes {rest} do not end. See what they wait for with `ps -l`.")
        for pid in rest:
            os.kill(pid, signal.SIGKILL)
        signal.sigtimedwait({signal.SIGCHLD}, 0.1)
        reap()


def main() -> int:
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGCHLD, *STOPS})
    libc = ctypes.CDLL(None, use_errno=True)
    for option, value in (PR_SET_CHILD_SUBREAPER, 1), (PR_SET_PDEATHSIG, signal.SIGTERM):
        if libc.prctl(option, ctypes.c_ulong(value)):
            raise OSError(ctypes.get_errno(), "prctl has failed")
    # Python ignores two signals, and a shell two more for a command in the background.
    usual = {signal.SIGPIPE, signal.SIGXFSZ, signal.SIGQUIT, *STOPS}
    command = sys.argv[1:]
    status = await_end(
        os.posix_spawnp(
            command[0], command, os.environ, setpgroup=0, setsigmask=(), setsigdef=usual
        )
    )
    kill_descendants()
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(main())
