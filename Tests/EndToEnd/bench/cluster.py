# Three nodes of Martlet and three members of etcd, whose `port` is that of the leader.
import json
import os
import time

import peers

NODES = (1, 2, 3)


class View:
    """One member of a cluster as a target of load."""

    def __init__(self, server, port):
        self.name = server.name
        self.port = port


class MartletCluster(peers.Martlet):
    port_offset = 40

    def start(self):
        self.ports = ports = {node: self.port + node for node in NODES}
        for node in NODES:
            self.serve(node, *(["--join", f"http://127.0.0.1:{ports[1]}"] if node > 1 else []))
            self.wait_for(ports[node])
            self.port = ports[1]
            wait(f"node {node} to vote", lambda: sum(
                store["role"] != "learner" for store in self.stores()) == node)
        self.ask()
        self.port, follower = self.roles(ports)
        self.follower = View(self, follower)

    def serve(self, node, *options):
        self.launch(f"n{node}", self.ports[node], *options)

    def stores(self):
        return json.loads(self.call("GET", "/v1/stores"))["stores"]

    def roles(self, ports):
        leader = next(int(s["store_id"]) for s in self.stores() if s["role"] == "leader")
        return ports[leader], next(port for node, port in ports.items() if node != leader)


class EtcdCluster(peers.Etcd):
    port_offset = 60

    def start(self):
        self.ports = ports = {node: self.port + node * 2 for node in NODES}
        urls = {node: self.advertised(port + 1) for node, port in ports.items()}
        members = ",".join(f"m{node}={url}" for node, url in urls.items())
        for node, port in ports.items():
            client, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
            self.spawn(
                "etcd", "--name", f"m{node}", "--data-dir",
                os.path.join(self.folder, f"m{node}"), "--logger=zap",
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", urls[node],
                "--initial-cluster", members)
        for port in ports.values():
            self.wait_for(port)
        self.ask()
        self.port = ports[1]
        self.wait_for_leader()
        self.port, follower = self.roles(ports)
        self.follower = View(self, follower)

    def advertised(self, port):
        return f"http://127.0.0.1:{port}"

    def roles(self, ports):
        said = {}
        for port in ports.values():
            self.port = port
            status = json.loads(self.call("POST", "/v3/maintenance/status", b"{}"))
            said[port] = status["leader"] == status["header"]["member_id"]
        return (next(port for port, leads in said.items() if leads),
                next(port for port, leads in said.items() if not leads))


def wait(what, holds, seconds=30):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            if holds():
                return
        except OSError:
            pass
        time.sleep(0.05)
    raise RuntimeError(f"waited in vain for {what}")


def processor_seconds(process):
    with open(f"/proc/{process.pid}/stat") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
