"""A proxy that counts the requests of a session, and the keys that they make its node read."""

import json
import os
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness import Client


def keys_in(result):
    own = len(result.get("entries", ())) + result.get("count", 0) + result.get("scanned", 0)
    own += "entry" in result or "key" in result
    return own + sum(map(keys_in, result.get("results", ())))


class Counter(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with Client(os.environ["MARTLET_URL"]) as self.node:
            super().handle()

    def relay(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        headers = {name: value for name, value in self.headers.items() if name.lower() != "host"}
        if self.server.refuses_batches and self.path.startswith("/v1/batch?at="):
            status, body = 400, b'{"code":"unknown_parameter"}'
        else:
            response = self.node.send(self.command, self.path, body, headers)
            status, body = response.status, response.body
        self.server.requests.append(self.path)
        if status == 200:
            self.server.keys += keys_in(json.loads(body))
        head = f"HTTP/1.1 {status} Relayed\r\nContent-Length: {len(body)}\r\n\r\n"
        self.wfile.write(head.encode() + body)

    do_GET = do_POST = relay


class CountingProxy(ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Counter)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.requests, self.keys = [], 0
        #: Makes the node look like one that cannot read a batch at a version.
        self.refuses_batches = False

    def run(self, session, statement):
        """The outcome of a statement. `requests` and `keys` then have its cost."""
        self.requests, self.keys = [], 0
        return session.outcome(statement)


@contextmanager
def counting_proxy():
    with CountingProxy() as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield proxy
        finally:
            proxy.shutdown()
