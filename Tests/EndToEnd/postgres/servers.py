"""Further PostgreSQL servers beside that of the sandbox, with its settings and its extension."""

import os
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

from harness import until
from sessions import PATIENCE, Session

# PostgreSQL refuses to run as root.
OWNER = {"user": "postgres", "group": "postgres"} if os.getuid() == 0 else {}


def private_folder():
    """A folder that a server can read, and that the sandbox deletes."""
    folder = Path(tempfile.mkdtemp(dir=os.environ["PGHOST"]))
    if OWNER:
        shutil.chown(folder, **OWNER)
    return folder


def crashes(log):
    """The lines of a server's log that report a crashed backend."""
    lines = log.read_text(errors="replace").splitlines()
    return [line for line in lines if "terminated by signal" in line or "Fatal error" in line]


class Server:
    """By default it listens only on a socket in the folder `host`."""

    def __init__(self, primary=None, **settings):
        """With a `primary`, it is a physical standby of that server."""
        self.port = str(settings.get("port", os.environ["PGPORT"]))
        self.host = private_folder()
        self.data = self.host / "data"
        command = ["initdb", "-D", self.data, "-U", "postgres", "-A", "trust", "-E", "UTF8"]
        command += ["--locale=C", "--no-sync"]
        if primary:
            command = ["pg_basebackup", "-D", self.data, "-h", primary.host, "-p", primary.port]
            command += ["--write-recovery-conf", "--checkpoint=fast", "--no-sync"]
        subprocess.run(command, cwd=self.host, stdout=subprocess.DEVNULL, check=True, **OWNER)
        shutil.copyfile(
            Path(os.environ["PGHOST"], "pg/postgresql.conf"), self.data / "postgresql.conf"
        )
        self.options = [f"--{name}={value}" for name, value in settings.items()]
        self.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.lose()

    def start(self):
        def is_ready():
            assert self.process.poll() is None, (self.host / "log").read_text()
            probe = ["pg_isready", "-q", "-h", self.host, "-p", self.port]
            return subprocess.run(probe).returncode == 0

        with (self.host / "log").open("a") as log:
            command = ["postgres", "-D", self.data, "-k", self.host, *self.options]
            self.process = subprocess.Popen(command, cwd=self.host, stderr=log, **OWNER)
        until(is_ready)

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        self.process.wait(PATIENCE)

    def crash(self):
        """Every process of the server exits where it is, and the next start recovers."""
        self.process.send_signal(signal.SIGQUIT)
        self.process.wait(PATIENCE)

    def lose(self):
        self.crash()
        if self.host.exists():
            shutil.rmtree(self.host)

    def attached(self, schema, urls):
        session = Session(self.host, self.port)
        session.run("CREATE EXTENSION IF NOT EXISTS martlet")
        session.attach(schema, urls)
        return session
