"""Programs that run beside a test, such as curl or a command of Martlet, and their output."""

import contextlib
import json
import os
import signal
import subprocess

from .settings import PROGRAM, WAIT_SECONDS, environment
from .waiting import until


class Running:
    """The output goes to files, because a child that survives would keep a pipe open."""

    def __init__(self, words, stem, variables):
        self.output, self.errors = stem.with_suffix(".out"), stem.with_suffix(".err")
        with self.output.open("w") as output, self.errors.open("w") as errors:
            self.process = subprocess.Popen(
                [str(word) for word in words],
                cwd=stem.parent,
                env=variables,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=errors,
                start_new_session=True,
            )

    @property
    def text(self):
        return self.output.read_text()

    @property
    def messages(self):
        return self.errors.read_text()

    def wait(self):
        """Returns the exit status."""
        return self.process.wait(WAIT_SECONDS)

    def events(self, kind=None):
        """The complete lines of JSON, with or without the framing of server-sent events."""
        lines = [line.removeprefix("data: ") for line in self.text.split("\n")[:-1]]
        events = [json.loads(line) for line in lines if line.startswith("{")]
        return [event for event in events if kind in (None, event.get("event"))]

    def await_events(self, kind, count=1):
        return self.await_that(
            lambda: len(events := self.events(kind)) >= count and events, f"{count} × {kind}"
        )

    def await_that(self, condition, what):
        def holds():
            has_ended = self.process.poll() is not None
            result = condition()
            assert result or not has_ended, f"no {what}: {self.text[-2000:]}{self.messages}"
            return result

        return until(holds, what)

    def kill(self):
        # A process that has been reaped may have left its number to another group.
        if self.process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


class Programs:
    """Starts programs in one folder. `martlet` is in their PATH, and asks `url`."""

    def __init__(self, folder, url):
        self.folder = folder
        self.url = url
        self.variables = {}
        self.started = []
        (folder / "bin").mkdir()
        (folder / "bin/martlet").symlink_to(PROGRAM)

    def environment(self):
        variables = environment(self.url)
        variables["PATH"] = f"{self.folder / 'bin'}:{variables['PATH']}"
        return variables | self.variables

    def start(self, *words):
        stem = self.folder / f"program{len(self.started)}"
        self.started.append(Running(words, stem, self.environment()))
        return self.started[-1]

    def run(self, *words, status=0):
        program = self.start(*words)
        assert program.wait() == status, program.text + program.messages
        return program

    def close(self):
        for program in self.started:
            program.kill()
