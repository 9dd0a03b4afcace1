# How long three nodes of Martlet accept no writes after kill -9 or a graceful stop of the leader.
#
#   make bench PARTS=failover
#
# Four clients write continuously through the two followers. The result is the longest time between
# two successful responses after the signal. It includes the election, the waiting requests and one
# sync. Writes that the killed leader had received return `outcome_unknown`; no other write may
# fail. The node restarts before the next round.
import http.client
import json
import signal
import statistics
import threading
import time

import bench
import cluster
import results

CLIENTS = 4
PAUSE_SECONDS = 0.001
LIMITS = {signal.SIGKILL: 2000, signal.SIGTERM: 100}  # milliseconds, at worst
TITLES = {signal.SIGKILL: "`kill -9` of the leader", signal.SIGTERM: "graceful stop of the leader"}


class Writer(threading.Thread):
    """Writes one key at one node until it is stopped, and records the time of each response."""

    def __init__(self, port, key):
        super().__init__()
        self.port = port
        self.target = f"/v1/raw/kv/{key}"
        self.written = []
        self.refused = []
        self.is_over = False

    def run(self):
        client = http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)
        while not self.is_over:
            try:
                client.request("PUT", self.target, b"x")
                answer = client.getresponse()
                said = answer.read()
            except (OSError, http.client.HTTPException) as error:
                self.refused.append(repr(error))
                client.close()
                continue
            if answer.status == 200:
                self.written.append(time.monotonic())
            else:
                self.refused.append(json.loads(said)["code"])
            time.sleep(PAUSE_SECONDS)


def is_whole(nodes):
    """A cluster is settled if it has a leader, and all nodes vote and accept requests."""
    roles = [store["role"] for store in nodes.stores()]
    return sorted(roles) == ["leader", "voter", "voter"] and all(
        is_ready(port) for port in nodes.ports.values())


def is_ready(port):
    client = http.client.HTTPConnection("127.0.0.1", port, timeout=1)
    try:
        client.request("GET", "/readyz")
        return client.getresponse().status == 200
    finally:
        client.close()


def one_round(nodes, kind):
    """Returns the milliseconds without a successful write, and the refusals."""
    cluster.wait("three nodes", lambda: is_whole(nodes))
    leader = next(int(s["store_id"]) for s in nodes.stores() if s["role"] == "leader")
    others = [node for node in cluster.NODES if node != leader]
    nodes.port = nodes.ports[others[0]]
    writers = [Writer(nodes.ports[others[n % 2]], f"writer{n}") for n in range(CLIENTS)]
    for writer in writers:
        writer.start()
    time.sleep(0.5)
    process = nodes.leaders_process(leader)
    gone = time.monotonic()
    process.send_signal(kind)
    time.sleep(LIMITS[kind] / 1000 + 1)
    for writer in writers:
        writer.is_over = True
    for writer in writers:
        writer.join()
    process.wait()
    times = sorted(time for writer in writers for time in writer.written)
    last = max((time for time in times if time <= gone), default=gone)
    times = [last] + [time for time in times if time > gone]
    if len(times) < 2:
        raise RuntimeError("nothing was written after the leader had gone")
    nodes.come_back(leader)
    longest = max(after - before for before, after in zip(times, times[1:]))
    return longest * 1000, [why for writer in writers for why in writer.refused]


class Nodes(cluster.MartletCluster):
    port_offset = 80

    def leaders_process(self, node):
        return self.processes[node - 1]

    def come_back(self, node):
        self.serve(node)
        self.processes[node - 1] = self.processes.pop()
        self.wait_for(self.ports[node])


def measure(nodes, kind):
    gaps, refused = [], []
    for number in range(bench.ROUNDS):
        gap, failed = one_round(nodes, kind)
        gaps.append(gap)
        refused += failed
        bench.say(f"{number + 1}/{bench.ROUNDS}  {kind.name}  {gap:.0f} ms  {len(failed)} failed")
    return gaps, refused


def run():
    lines = []
    with bench.running(Nodes) as nodes:
        for kind, limit in LIMITS.items():
            gaps, refused = measure(nodes, kind)
            why = ", ".join(f"{refused.count(code)} `{code}`" for code in sorted(set(refused)))
            lines.append([TITLES[kind], len(gaps), round(statistics.median(gaps)), round(max(gaps)),
                          why or "none"])
    results.save("failover", ["time without a write, ms", "rounds", "median", "maximum",
                              "failed writes"], lines)


if __name__ == "__main__":
    run()
