"""How long the event loops of a node have kept their sockets waiting.

Tests judge the counted work of the largest step, which does not depend on the machine's speed. The
CPU time of the longest turn does, so it is only reported.
"""

import contextlib
import http.client
import re
import ssl
from pathlib import Path

from .settings import WAIT_SECONDS, require

GAUGE = "martlet_loop_longest_busy_seconds"
WORK_GAUGE = "martlet_loop_largest_step_work"
# The largest legal requests need about half of it in one step of a release build.
STEP_WORK_MAX = 2_000_000
# make/stages/level.py reports the tests above the same limit.
BUSY_SECONDS_MAX = 0.05
# A test may leave its node unable to answer, and must not wait for that.
GLANCE_SECONDS = 1


class BusyTime:
    """Follows both gauges of one node through its restarts."""

    # Takes each increase, in seconds. Benchmarks and scripts have none, and `glance` does nothing.
    listener = None

    def __init__(self, node):
        self.node = node
        self.longest = 0
        self.largest_work = 0

    def glance(self):
        """Reads the gauges if the node answers at once."""
        if BusyTime.listener:
            with contextlib.suppress(OSError, http.client.HTTPException):
                if self.can_answer() and not self.is_exempt():
                    self.read(GLANCE_SECONDS)

    def measure(self):
        """Returns the work of the largest step. A verdict must not pass for lack of a value."""
        require(self.read(WAIT_SECONDS), f"{self.node} has not shown {WORK_GAUGE}")
        return self.largest_work

    def can_answer(self):
        node = self.node
        # `poll` would tell `stop` that the test has expected the end of the process.
        if not node.process or node.process.returncode is not None:
            return False
        state = Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(") ")[2][:1]
        # A refusal would leave a line in the node's log.
        return state not in "TZ" and bool(self.secret() or not (node.data / "TOKENS").exists())

    def is_exempt(self):
        """Whether its times mean nothing. Its work still counts."""
        node = self.node
        return (
            node.is_slowed
            or "--failpoints" in node.options
            or "MARTLET_FAILPOINTS" in node.variables
            or b"failpoint_changed" in node.log.read_bytes()
        )

    def secret(self):
        file = self.node.folder / "admin.token"
        return self.node.secret or file.exists() and file.read_text().strip()

    def read(self, timeout):
        """Returns whether the response had the gauge of the work."""
        address = "127.0.0.1", self.node.port
        if self.node.url.startswith("https"):
            # Tests give their own nodes self-signed and expired certificates.
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            connection = http.client.HTTPSConnection(*address, timeout=timeout, context=context)
        else:
            connection = http.client.HTTPConnection(*address, timeout=timeout)
        headers = {"Authorization": f"Bearer {secret}"} if (secret := self.secret()) else {}
        with contextlib.closing(connection):
            connection.request("GET", "/metrics", headers=headers)
            text = connection.getresponse().read().decode()
        seconds, work = (re.search(rf"(?m)^{name} (\S+)$", text) for name in (GAUGE, WORK_GAUGE))
        if seconds and float(seconds[1]) > self.longest and not self.is_exempt():
            self.longest = float(seconds[1])
            if BusyTime.listener:
                BusyTime.listener(self.longest)
        if work:
            self.largest_work = max(self.largest_work, int(work[1]))
        return bool(work)


def require_bounded_work(work_by_cause):
    """Fails with all causes whose result of `measure` is above the limit."""
    large = [
        f"{work:,} in {cause}" for cause, work in work_by_cause.items() if work > STEP_WORK_MAX
    ]
    require(
        not large,
        f"one step of an event loop has done more than {STEP_WORK_MAX:,} units of work: "
        f"{', '.join(large)}. Divide that step, or move it to a thread; see docs/dev/checks.md.",
    )


def require_bounded_steps(*nodes):
    """Judges all steps since the start of these nodes, which have to run."""
    require_bounded_work({repr(node): node.busy.measure() for node in nodes})
