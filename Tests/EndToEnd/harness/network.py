"""A cluster whose stores call each other through relays, so that a test can cut single links."""

import contextlib
import select
import socket
import socketserver
import threading

from .cluster import Cluster
from .node import Node

# How soon a relay notices a cut or the end of the test.
POLL_SECONDS = 0.05


class Network(Cluster):
    """Clients use the nodes' own ports, which no cut affects."""

    def __enter__(self) -> "Network":
        self.relays: list[Relay] = []
        # The pairs of a calling and a called node whose connections are closed.
        self.cuts: set[tuple[Node, Node]] = set()
        super().__enter__()
        return self

    def cut(self, one: Node, other: Node) -> None:
        self.cuts |= {(one, other), (other, one)}

    def new_node(self, *options: str) -> Node:
        node: Node = super().new_node(*options)
        relay = self.ends.enter_context(Relay(self, node))
        threading.Thread(target=relay.serve_forever, args=[POLL_SECONDS], daemon=True).start()
        self.ends.callback(relay.shutdown)
        self.relays.append(relay)
        node.options += ["--advertise", relay.url]
        return node


class Relay(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, network: Network, node: Node) -> None:
        super().__init__(("127.0.0.1", 0), Connection)
        self.network, self.node = network, node
        self.url = f"http://127.0.0.1:{self.server_address[1]}"


class Connection(socketserver.BaseRequestHandler):
    server: Relay

    def handle(self) -> None:
        # The caller sees the failure of the node as the end of its connection.
        with (
            contextlib.suppress(ConnectionError),
            socket.create_connection(("127.0.0.1", self.server.node.port)) as far,
        ):
            self.carry({self.request: far, far: self.request})

    def carry(self, opposite: dict[socket.socket, socket.socket]) -> None:
        network, caller = self.server.network, None
        for end in opposite:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while (caller, self.server.node) not in network.cuts:
            for end in select.select(list(opposite), [], [], POLL_SECONDS)[0]:
                data = end.recv(1 << 16)
                if caller is None and end is self.request:
                    # A greeting contains the address of its sender.
                    named = (each.node for each in network.relays if each.url.encode() in data)
                    caller = next(named, None)
                if not data or (caller, self.server.node) in network.cuts:
                    return
                opposite[end].sendall(data)
