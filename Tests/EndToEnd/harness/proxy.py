"""A proxy in front of a node that loses or replaces responses."""

import http.server
import json
import threading

from .client import send


class Proxy(http.server.ThreadingHTTPServer):
    """Forwards to a node. Each write takes the next of `steps`, if there is one: "lose" forwards
    it and closes the connection, a function is called before that, and a pair of status and body
    is sent instead of forwarding."""

    def __init__(self, node):
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.node = node
        self.steps = []
        self.is_write = lambda request: "Idempotency-Key" in request.headers
        self.writes = []
        self.connections = 0
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()


class Forwarder(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def setup(self):
        super().setup()
        self.server.connections += 1

    def forward(self):
        proxy, step, kind = self.server, None, None
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
        if proxy.is_write(self):
            proxy.writes.append((self.headers, body))
            step = proxy.steps.pop(0) if proxy.steps else None
        if isinstance(step, tuple):
            status, answer = step
        else:
            response = send(proxy.node.url, self.command, self.path, body, dict(self.headers))
            status, answer = response.status, response.body
            kind = response.headers["Content-Type"]
            if step is not None:
                if callable(step):
                    step()
                self.close_connection = True
                return
        self.send_response(status)
        if kind:
            self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = forward

    def log_message(self, *_):
        """The requests would only lengthen the report of a failed test."""


def problem(status, code, retry="no"):
    return status, json.dumps({"code": code, "detail": "Injected.", "retry": retry}).encode()
