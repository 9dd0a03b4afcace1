"""One process of `martlet serve`: its start, its failures, its requests and its metrics."""

import contextlib
import http.client
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path

from .busy import BusyTime
from .client import Client
from .ports import free_port
from .settings import PROGRAM, WAIT_SECONDS, Failure, clean_environment, require, require_program
from .waiting import until

# The event loops of a node, unless its test is about their number. An ordinary server has several,
# but the default on a machine with two cores is one.
LOOPS = int(os.environ.get("MARTLET_TEST_CORES") or 2)
CORES = ("--cores", str(LOOPS))
# The options of a node that shares its machine with many others. Later options override them.
SMALL = (*CORES, "--cache-size", "64MiB")
# Enough of a log for the report of a crash.
TAIL_BYTES = 16 << 10
# The options of a node that take several values.
LISTS = ("--listen", "--allow-host", "--allow-origin", "--join", "--label")


def without_overridden(words):
    """Keeps the last value of each option, because the program refuses two."""
    groups = []
    for word in words:
        if not groups or str(word).startswith("--"):
            groups.append([])
        groups[-1].append(word)
    names = [str(group[0]).partition("=")[0] for group in groups]
    return [
        word
        for place, (name, group) in enumerate(zip(names, groups, strict=True))
        if name in LISTS or name not in names[place + 1 :]
        for word in group
    ]


class Node:
    """Keeps its address, its `data` and its `log` through restarts. `with` starts and closes it."""

    # The nodes that the report of a failed test shows.
    launched = []
    # Whether a tool slows the program, so that its CPU times mean nothing.
    is_slowed = False

    # The event loops, unless its options name them.
    cores = CORES

    def __init__(self, folder, *options, program=PROGRAM, port=None):
        self.folder = Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.name = self.folder.name
        self.data = self.folder / "data"
        self.log = self.folder / "log"
        self.port = port or free_port()
        self.url = f"{'https' if '--tls-cert' in options else 'http'}://127.0.0.1:{self.port}"
        self.program = program
        self.options = list(options)
        self.variables = {}
        self.process = None
        self.last_status = None
        # When a test has killed it, other than to close it.
        self.killed_at = None
        # The end of its log when it was closed, because its folder may be deleted then.
        self.last_words = ""
        # The token of the requests that tests send through this object.
        self.secret = None
        # The id of its store, once a cluster has admitted it.
        self.id = None
        # Whether the clients of a cluster send requests to it.
        self.is_serving = False
        self.busy = BusyTime(self)

    def __repr__(self):
        return self.name

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_):
        self.close()

    # The process

    def command(self):
        address = f"127.0.0.1:{self.port}"
        options = ["--data-dir", self.data, "--listen", address, *self.cores, *self.options]
        return [self.program, "serve", *without_overridden(options)]

    def launch(self):
        """Starts the process, and does not wait for it."""
        require_program(self.program)
        if self not in Node.launched:
            Node.launched.append(self)
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                self.command(),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=clean_environment() | self.variables,
            )

    def start(self):
        """Returns when the node accepts connections. It may still lack a leader."""
        earlier = self.log.stat().st_size if self.log.exists() else 0

        def has_started():
            self.require_running()
            return b'"event":"ready"' in self.log.read_bytes()[earlier:]

        self.launch()
        until(has_started, f"the start of {self}")
        self.is_serving = True

    def stop(self, how=signal.SIGTERM):
        self.is_serving = False
        # A kill has to hit the moment that its test has chosen.
        if how != signal.SIGKILL:
            self.busy.glance()
        if self.process:
            process, self.process = self.process, None
            # A test that expects a crash has waited for it.
            is_end_known = process.returncode is not None
            process.send_signal(how)
            try:
                status = process.wait(WAIT_SECONDS)
            finally:
                process.kill()
            self.last_status = None if status == -how else status
            has_crashed = status < 0 and status != -how and not is_end_known
            require(not has_crashed, f"{self} has crashed with signal {-status}; see {self.log}")
            require(how == signal.SIGKILL or status == 0, f"{self} stopped with {status}")

    def kill(self):
        self.killed_at = time.time()
        self.stop(signal.SIGKILL)

    def close(self):
        """Ends the node and deletes its data. Fails if it has ended by itself."""
        try:
            # The end of a node explains more than the broken connection that follows from it.
            self.require_running()
            self.busy.glance()
        finally:
            self.last_words = self.log_tail()
            self.stop(signal.SIGKILL)
            shutil.rmtree(self.data, ignore_errors=True)

    def freeze(self):
        self.is_serving = False
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def frozen(self):
        self.freeze()
        try:
            yield
        finally:
            self.thaw()
            self.is_serving = True

    @property
    def status(self):
        """The exit status; None while it runs, and after it was killed."""
        return self.process.poll() if self.process else self.last_status

    def log_tail(self):
        if not self.log.exists():
            return self.last_words
        with self.log.open("rb") as log:
            log.seek(max(0, self.log.stat().st_size - TAIL_BYTES))
            return log.read().decode(errors="replace")

    def require_running(self):
        if self.process and (status := self.process.poll()) is not None:
            raise Failure(f"{self} ended with status {status}:\n{self.log_tail()[-3000:]}")

    # Requests

    def connect(self, **options):
        return Client(self.url, self.secret, **options)

    def send(self, method, path, body=None, headers=None):
        with self.connect() as client:
            return client.send(method, path, body, headers)

    def succeed(self, method, path, body=None, headers=None):
        with self.connect() as client:
            return client.succeed(method, path, body, headers)

    def get(self, path):
        return self.succeed("GET", path)

    def is_ready(self):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return self.send("GET", "/readyz").status == 200
        return False

    def finish_first_searches(self):
        """Keeps a new node's own reads away from counted failpoints, for the next minute.

        Its first version starts three searches: for expiries, old versions and old outcomes.
        """
        failpoint = "/v1/debug/failpoints/read.end"
        self.succeed("PUT", failpoint, {"actions": "yield"})
        self.succeed("PUT", "/v1/kv/first", b"")
        until(lambda: self.get(failpoint)["hits"] >= 3, "the first searches")
        self.succeed("DELETE", failpoint)
        self.succeed("DELETE", "/v1/kv/first")

    # Measurements

    def metric(self, name, labels="", is_optional=False):
        """The sum of the series whose labels contain the given text."""
        series = re.findall(rf"(?m)^{name}(\{{.*\}})? (\S+)$", self.send("GET", "/metrics").text)
        require(series or is_optional, f"{self} has no metric {name}")
        return sum(float(value) for found, value in series if labels in found)

    def cpu_seconds(self):
        # The clock that clock_getcpuclockid returns on Linux. /proc counts only in 10 ms.
        return time.clock_gettime(~self.process.pid << 3 | 2)

    def data_bytes(self):
        """The size of the files with keys and values, without the Raft log."""
        total = 0
        for path in (self.data / "db").iterdir():
            # A compaction may delete a file meanwhile.
            with contextlib.suppress(FileNotFoundError):
                total += path.stat().st_size if path.suffix in (".sst", ".blob") else 0
        return total
