"""Passes connections on to a port on loopback, and delays, limits or cuts them."""

import collections
import contextlib
import dataclasses
import select
import socket
import socketserver
import threading
import time
from collections.abc import Callable

# How soon a relay notices a cut or the end of the test.
POLL_SECONDS = 0.05


@dataclasses.dataclass
class Link:
    """What the connections from one caller to one server share. It may change at any time."""

    round_trip: float = 0
    # Towards the server; 0 is no limit. What exceeds it waits in the caller's socket.
    bytes_per_second: int = 0
    is_cut: bool = False
    free_at: float = 0


class Relay(socketserver.ThreadingTCPServer):
    """`link_of` finds the link of a connection by the first bytes that its caller has sent."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, port: int, link_of: Callable[[bytes], Link]) -> None:
        super().__init__(("127.0.0.1", 0), Connection)
        self.port, self.link_of = port, link_of
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=[POLL_SECONDS], daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


class Connection(socketserver.BaseRequestHandler):
    server: Relay

    def handle(self) -> None:
        # The caller sees the failure of the node as the end of its connection.
        with (
            contextlib.suppress(ConnectionError),
            socket.create_connection(("127.0.0.1", self.server.port)) as far,
        ):
            self.carry(self.request, far)

    def carry(self, near: socket.socket, far: socket.socket) -> None:
        for end in (near, far):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        first, reads_at = b"", {near: 0.0, far: 0.0}
        queue: collections.deque[tuple[float, socket.socket, bytes]] = collections.deque()
        while not (link := self.server.link_of(first)).is_cut:
            now = time.monotonic()
            while queue and queue[0][0] <= now:
                _, receiver, data = queue.popleft()
                if not data:
                    return
                receiver.sendall(data)
            times = [*reads_at.values(), queue[0][0] if queue else 0, now + POLL_SECONDS]
            ready = [end for end, due in reads_at.items() if due <= now]
            for end in select.select(ready, [], [], min(t for t in times if t > now) - now)[0]:
                data, now = end.recv(1 << 16), time.monotonic()
                if not data:
                    del reads_at[end]
                elif end is near:
                    first += data[: 4096 - len(first)]
                    if rate := link.bytes_per_second:
                        link.free_at = reads_at[end] = max(link.free_at, now) + len(data) / rate
                queue.append((now + link.round_trip / 2, far if end is near else near, data))
