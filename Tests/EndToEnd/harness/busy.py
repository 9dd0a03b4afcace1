"""The longest CPU time for which an event loop of a node has not polled its sockets."""

import contextlib
import http.client
import re
import ssl
from pathlib import Path

from .settings import WAIT_SECONDS, require

GAUGE = "martlet_loop_longest_busy_seconds"
# make/stages/level.py reports the tests above the same limit.
BUSY_SECONDS_MAX = 0.05
# A test may leave its node unable to answer, and must not wait for that.
GLANCE_SECONDS = 1


class BusyTime:
    """Follows the gauge of one node through its restarts."""

    # Takes each increase, in seconds. Benchmarks and scripts have none, and `glance` does nothing.
    listener = None

    def __init__(self, node):
        self.node = node
        self.longest = 0

    def glance(self):
        """Reads the gauge if the node has it and answers at once."""
        if BusyTime.listener:
            with contextlib.suppress(OSError, http.client.HTTPException):
                if self.can_answer() and not self.is_exempt():
                    self.read(GLANCE_SECONDS)

    def measure(self):
        """Reads the gauge for a verdict, which must not pass for lack of a value."""
        require(self.is_exempt() or self.read(WAIT_SECONDS), f"{self.node} has not shown {GAUGE}")
        return self.longest

    def can_answer(self):
        node = self.node
        # `poll` would tell `stop` that the test has expected the end of the process.
        if not node.process or node.process.returncode is not None:
            return False
        state = Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(") ")[2][:1]
        # A refusal would leave a line in the node's log.
        return state not in "TZ" and bool(self.secret() or not (node.data / "TOKENS").exists())

    def is_exempt(self):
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
        """Returns whether the response had the gauge."""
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
            found = re.search(rf"(?m)^{GAUGE} (\S+)$", connection.getresponse().read().decode())
        if found and float(found[1]) > self.longest:
            self.longest = float(found[1])
            if BusyTime.listener:
                BusyTime.listener(self.longest)
        return bool(found)


def require_short_turns(seconds_by_cause):
    """Fails with all causes above the limit."""
    long = [
        f"{seconds * 1000:.0f} ms in {cause}"
        for cause, seconds in seconds_by_cause.items()
        if seconds > BUSY_SECONDS_MAX
    ]
    require(not long, f"an event loop has not polled for {', '.join(long)}")
