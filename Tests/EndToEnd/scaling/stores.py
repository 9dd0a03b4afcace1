"""A cluster of real nodes on loopback that grows, shrinks and fails, and what its operator sees.

MARTLET_BINARY selects the program.
"""

import collections
import contextlib
import itertools
import random
import re
import signal
import socket
import subprocess
import time

from cluster import MIB, PROGRAM, WAIT_SECONDS, Client, Failure, require, target, wait_for

OPTIONS = ("--cores", "1", "--cache-size", "16MiB")
# A store reports a change of size that exceeds a sixteenth of this.
REGION_SIZE = ("--region-size", "2MiB")
# Below the ports of outgoing connections, which could take the port of a node that restarts.
PORTS = range(20000, 32000)
POLL_SECONDS = 0.25


def free_port():
    for port in random.sample(PORTS, 100):
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port
    raise Failure("no port is free")


def voters(region):
    return {each["store_id"] for each in region["replicas"] if each["role"] != "learner"}


def is_system(region):
    return region.get("system", False)


class Node:
    def __init__(self, folder, name, program, options):
        self.name = name
        self.data = folder / name
        self.log = folder / f"{name}.log"
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.program = program
        self.options = list(options)
        self.process = None
        # The number of its store, as the API writes it.
        self.id = None
        # Whether clients send requests to it.
        self.is_serving = False

    def start(self):
        command = [self.program, "serve", "--data-dir", self.data]
        command += ["--listen", f"127.0.0.1:{self.port}", *self.options]
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env={})

    def is_ready(self):
        with contextlib.closing(Client(self, timeout=10)) as client, contextlib.suppress(OSError):
            return client.send("GET", "/readyz").status == 200
        return False

    def stop(self, how=signal.SIGTERM):
        self.is_serving = False
        if self.process:
            process, self.process = self.process, None
            process.send_signal(how)
            try:
                status = process.wait(WAIT_SECONDS)
            finally:
                process.kill()
            require(how == signal.SIGKILL or status == 0, f"{self.name} stopped with {status}")

    def kill(self):
        self.stop(signal.SIGKILL)

    def freeze(self):
        self.is_serving = False
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def require_running(self):
        if self.process and (status := self.process.poll()) is not None:
            tail = self.log.read_text(errors="replace")[-3000:]
            raise Failure(f"{self.name} ended with status {status}:\n{tail}")

    def send(self, method, path, body=None):
        with contextlib.closing(Client(self)) as client:
            return client.send(method, path, body)

    def succeed(self, method, path, body=None):
        with contextlib.closing(Client(self)) as client:
            return client.succeed(method, path, body)

    def metric(self, name, labels="", is_optional=False):
        """The sum of the series whose labels contain the given text."""
        text = self.send("GET", "/metrics").body.decode()
        series = re.findall(rf"^{name}(\{{.*\}})? (\S+)$", text, re.MULTILINE)
        require(series or is_optional, f"{self.name} has no metric {name}")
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


class Cluster:
    def __init__(self, folder):
        self.folder = folder
        self.nodes = []
        self.numbers = itertools.count(1)
        self.program = PROGRAM
        self.options = [*OPTIONS, *REGION_SIZE]

    def close(self):
        try:
            # The end of a node explains more than the broken connection that follows from it.
            self.require_running()
        finally:
            for node in self.nodes:
                node.kill()

    def require_running(self):
        for node in self.nodes:
            node.require_running()

    def serving(self):
        return [node for node in self.nodes if node.is_serving]

    def node(self, store_id):
        return next(node for node in self.nodes if node.id == store_id)

    def wait_for(self, what, probe):
        """Returns the first true result of `probe`. A timeout shows the state of the cluster."""
        deadline = time.monotonic() + WAIT_SECONDS
        while time.monotonic() < deadline:
            self.require_running()
            if result := probe():
                return result
            time.sleep(POLL_SECONDS)
        views = [self.run("stores"), self.run("moves"), self.run("region", "list")]
        state = "\n".join(view.stderr + view.stdout for view in views)
        raise Failure(f"waited {WAIT_SECONDS} s for {what}\n{state}")

    # Nodes

    def create(self, count, *options, zones=""):
        """Starts a cluster with three copies. The stores are in the `zones` in turn."""
        for number in range(count):
            label = ["--label", f"zone={zones[number % len(zones)]}"] if zones else []
            self.add(1, *options, *label, *([] if number else ["--replicas", "3"]))
        self.wait_until_settled(copies=min(count, 3))

    def add(self, count, *options):
        """Starts nodes at the same time, and returns them when they are ready."""
        join = [word for node in self.serving()[:3] for word in ("--join", node.url)]
        names = [f"n{number}" for number in itertools.islice(self.numbers, count)]
        options = [*self.options, *join, *options]
        added = [Node(self.folder, name, self.program, options) for name in names]
        self.nodes += added
        self.start(added)
        return added

    def start(self, nodes):
        for node in nodes:
            node.start()
        self.admit(nodes)

    def admit(self, nodes):
        """Sends requests to the nodes once they are ready, as a load balancer does."""
        for node in nodes:
            self.wait_for(f"{node.name} to be ready", node.is_ready)
            node.id = node.succeed("GET", "/v1/status")["store_id"]
            node.is_serving = True

    # The operator's view

    def run(self, *words, through=None):
        """Runs a command of the program. It gets the address of a node unless it is `recover`."""
        node = through or (self.serving() or self.nodes)[0]
        address = [] if words[0] == "recover" else ["--url", node.url]
        command = [PROGRAM, *map(str, words), *address]
        return subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env={}, timeout=300
        )

    def command(self, *words, through=None):
        """Returns the output of a command that must succeed."""
        result = self.run(*words, through=through)
        require(result.returncode == 0, f"{words}: {result.stderr}{result.stdout}")
        return result.stdout

    def succeed(self, method, path, body=None):
        return random.choice(self.serving()).succeed(method, path, body)

    def configure(self, **settings):
        self.succeed("PATCH", "/v1/settings", settings)

    def complete_view(self, path):
        def attempt():
            view = self.succeed("GET", path)
            return None if view.get("partial") else view

        return wait_for(f"a complete response to {path}", attempt)

    def stores(self):
        return {store["store_id"]: store for store in self.complete_view("/v1/stores")["stores"]}

    def state(self, node):
        return self.stores()[node.id].get("state")

    def tolerated_failures(self):
        return self.complete_view("/v1/stores").get("tolerated_failures")

    def moves(self):
        return self.succeed("GET", "/v1/moves")

    def regions(self):
        """All regions, the system region too. A node may list only its own during an election."""
        view = self.complete_view("/v1/regions")
        return view["regions"] + ([view["system_region"]] if "system_region" in view else [])

    def region_of(self, key, space="raw"):
        return self.complete_view(target("/v1/regions", key=key, space=space))["regions"][0]

    def placement(self):
        """Each replica as a pair of its region and its store, learners too."""
        return {
            (region["region_id"], replica["store_id"])
            for region in self.regions()
            for replica in region["replicas"]
        }

    def leader(self):
        """The node that leads region 1, and therefore plans the moves."""

        def find():
            return [number for number, store in self.stores().items() if store["role"] == "leader"]

        return self.node(self.wait_for("a leader of region 1", find)[0])

    def split(self, key, space="raw"):
        def attempt():
            region = self.region_of(key, space)
            if region.get("start") == key:
                return True
            path = f"/v1/regions/{region['region_id']}/split"
            body = {"key": key, "space": space}
            leaders = [n for n in self.serving() if n.id == region.get("leader_store_id")]
            return any(node.send("POST", path, body).status == 200 for node in leaders)

        self.wait_for(f"a split at {key}", attempt)

    def move(self, key, source, destination, space="raw"):
        def has_moved():
            members = voters(self.region_of(key, space))
            return destination in members and source not in members

        region = self.region_of(key, space)["region_id"]
        self.command("region", "move", region, "--from", source, "--to", destination)
        self.wait_for(f"the move of region {region}", has_moved)

    def is_settled(self, copies, without):
        """Whether each region has its copies, and only on nodes that serve and are wanted."""
        wanted = {node.id for node in self.serving() if node not in without}
        known = {node.id for node in self.nodes if node not in without}
        for region in self.regions():
            members = voters(region)
            if len(members) != len(region["replicas"]) or "leader_store_id" not in region:
                return False
            count = copies
            # Region 1 has five voters from five stores on, and keeps dead ones if no store is left.
            if is_system(region) and len(known) >= 5:
                count = max(copies, min(5, len(wanted)))
                members -= known - wanted if len(wanted) < 5 else set()
            if len(members) != count or not members <= wanted:
                return False
        return True

    def wait_until_settled(self, copies=3, without=()):
        self.wait_for(f"{copies} copies of each region", lambda: self.is_settled(copies, without))

    def weights(self):
        """The bytes of each store as the balance counts them: a region has at least 1 MiB."""
        weights = collections.Counter()
        for region in self.regions():
            weight = 0 if is_system(region) else max(region.get("bytes", 0), MIB)
            weights.update(dict.fromkeys(voters(region), weight))
        return weights

    def wait_until_balanced(self, without=()):
        """Waits until no move is left, and each store has about its share."""

        def is_balanced():
            weights = self.weights()
            sizes = [weights[node.id] for node in self.serving() if node not in without]
            mean = sum(sizes) / len(sizes)
            is_even = mean * 0.7 <= min(sizes) and max(sizes) <= mean * 1.3
            return is_even and not self.moves()["moves"] and self.is_settled(3, without)

        self.wait_for("an even spread", is_balanced)
