# The two servers of ycsb.py. Except for their caches, both have their default settings.
import hashlib
import os
import re
import subprocess
import time
from pathlib import Path

import peers
from harness import PROGRAM, WAIT_SECONDS, Node, require, until

MONGOD = os.environ.get("MONGOD") or "mongod"


class Database(peers.Server):
    def __init__(self, work: Path, base_port: int, cache_mib: int) -> None:
        super().__init__(work, base_port)
        self.cache_mib = cache_mib
        self.data = Path(self.folder, "data")

    @classmethod
    def fingerprint(cls) -> str:
        """Identifies the program, because another one may lay out its files differently."""
        return hashlib.sha256(Path(peers.find(cls.programs[0])).read_bytes()).hexdigest()

    def cpu_seconds(self) -> float:
        # The clock of the process, as in `Node.cpu_seconds`. /proc counts only in 10 ms.
        return time.clock_gettime(~self.processes[0].pid << 3 | 2)

    def has_jobs(self) -> bool:
        """Whether the server reports background work, which may wait for the disk or a core."""
        return False

    def shut_down(self) -> None:
        """Lets the server write all its data to its files."""
        self.processes[0].terminate()
        status = self.processes[0].wait(WAIT_SECONDS)
        require(status == 0, f"{self.name} stopped with {status}; see the log in {self.folder}")
        self.processes = []


class Martlet(Database):
    name = "Martlet"
    programs = (PROGRAM,)
    port_offset = 80

    def start(self) -> None:
        self.node = Node(self.folder, "--cache-size", f"{self.cache_mib}MiB",
                         program=self.programs[0], port=self.port)
        self.node.launch()
        self.processes.append(self.node.process)
        self.wait_for(self.port, WAIT_SECONDS)
        until(self.node.is_ready, "the node is ready")

    def has_jobs(self) -> bool:
        return self.node.metric("martlet_engine_jobs") > 0

    def data_bytes(self) -> int:
        return self.node.data_bytes()


class MongoDB(Database):
    name = "MongoDB"
    programs = (MONGOD,)
    port_offset = 90

    @staticmethod
    def version() -> str:
        return re.search(r"\d[.\d]+", subprocess.check_output([MONGOD, "--version"], text=True))[0]

    def start(self) -> None:
        self.data.mkdir(parents=True, exist_ok=True)
        # Diagnostic data and the log of slow operations would count as its CPU time.
        self.spawn(
            MONGOD, "--dbpath", self.data, "--bind_ip", "127.0.0.1", "--port", str(self.port),
            "--nounixsocket", "--wiredTigerCacheSizeGB", str(self.cache_mib / 1024), "--quiet",
            "--slowOpSampleRate", "0", "--setParameter", "diagnosticDataCollectionEnabled=false")
        self.wait_for(self.port, WAIT_SECONDS)

    def data_bytes(self) -> int:
        return sum(path.stat().st_size for path in self.data.glob("*.wt"))
