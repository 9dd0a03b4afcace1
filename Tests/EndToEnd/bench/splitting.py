# Nodes for the benchmarks of regions: splits in parallel, spread leaders, and waits for elections.
import concurrent.futures
import json
import os
import threading
import time

import bench
import cluster
import peers

ELECTION_SECONDS = 30  # three times the goal for a start


class Nodes(cluster.MartletCluster):
    """One node or a cluster. The number of a node is also the id of its store."""

    space = "raw"

    def __init__(self, work, port, count=3, options=()):
        super().__init__(work, port)
        self.ports = {node: self.port + node for node in range(1, count + 1)}
        self.port = self.ports[1]
        self.options = options
        self.threads = threading.local()

    def start(self):
        for node, port in self.ports.items():
            join = ["--join", f"http://127.0.0.1:{self.port}"] if node > 1 else []
            self.serve(node, *self.options, *join)
            self.wait_for(port)
            cluster.wait(f"node {node} to vote", lambda: sum(
                store["role"] != "learner" for store in self.stores()) == node)
        self.ask()
        self.follower = cluster.View(self, self.ports.get(2))

    def send(self, node, method, target, body=None):
        """Returns the JSON of a response, or None if the request is worth repeating."""
        clients = vars(self.threads).setdefault("clients", {})
        client = clients.setdefault(node, peers.Client(self.ports[node]))
        try:
            status, content = client.send(method, target, body, (200, 404, 409, 429, 503, 504))
        except OSError:
            client.connection.close()
            return None
        return json.loads(content) if status == 200 else None

    def regions(self, node=1):
        found, query = [], "limit=1000"
        while query:
            page = peers.Client(self.ports[node]).call("GET", f"/v1/regions?{query}")
            found += page["regions"]
            query = "next_cursor" in page and f"limit=1000&cursor={page['next_cursor']}"
        return found

    def change(self, key, action, body):
        """Sends a split or a transfer to the leader of the key's region."""
        def attempt():
            page = self.send(1, "GET", f"/v1/regions?space={self.space}&key={key}")
            region = page["regions"][0] if page and page["regions"] else {}
            target = f"/v1/regions/{region.get('region_id')}/{action}"
            leader = region.get("leader_store_id")
            return leader and self.send(int(leader), "POST", target, body)
        cluster.wait(f"{action} at {key}", attempt, seconds=120)

    def split(self, key):
        self.change(key, "split", {"space": self.space, "key": key})

    def divide(self, borders):
        """Gives each node an equal part of the regions, which the nodes themselves begin to do only
        after 30 seconds. A store runs one split at a time, so each node splits its own part."""
        def split_part(node, part):
            # The region keeps its id and its leader if the keys ascend.
            page = self.send(node, "GET", f"/v1/regions?space={self.space}&key={part[0]}")
            target = f"/v1/regions/{page['regions'][0]['region_id']}/split"
            for key in part:
                if not self.send(node, "POST", target, {"space": self.space, "key": key}):
                    self.split(key)

        # Node 1 gets the last part, because it leads region 1.
        parts, size = {}, -(-len(borders) // len(self.ports))
        for node in reversed(self.ports):
            part, borders = borders[:size], borders[size:]
            if node > 1 and len(part) > 1:
                self.split(part.pop())
                self.change(part[0], "transfer-leader", {"store_id": str(node)})
            parts[node] = part
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for job in [pool.submit(split_part, *item) for item in parts.items() if item[1]]:
                job.result()

    def leader_count(self, node):
        text = peers.Client(self.ports[node]).send("GET", "/metrics")[1].decode()
        return int(text.split('\nmartlet_raft_regions{role="leader"} ')[1].split()[0])

    def await_leaders(self, count, nodes):
        """Returns the time until these nodes are ready and lead that many regions, as text."""
        def holds():
            answers = [peers.Client(self.ports[node]).send("GET", "/readyz", None, (200, 503))
                       for node in nodes]
            return (all(status == 200 for status, _ in answers)
                    and sum(map(self.leader_count, nodes)) >= count)
        start = time.monotonic()
        try:
            cluster.wait(f"leaders of {count} regions", holds, seconds=ELECTION_SECONDS)
        except RuntimeError:
            return f"over {ELECTION_SECONDS} s"
        return f"{time.monotonic() - start:.1f} s"


class Versioned(Nodes):
    """Nodes whose borders are versioned keys."""

    space = "kv"


def running(count, *options):
    cores = ["--cores", os.environ["CORES"]] if "CORES" in os.environ else []
    return bench.running(lambda work, port: Nodes(work, port, count, [*options, *cores]))
