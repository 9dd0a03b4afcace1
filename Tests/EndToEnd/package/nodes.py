"""Real nodes on free loopback ports, and a proxy that loses or replaces responses."""

import contextlib
import http.client
import http.server
import json
import os
import random
import re
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path
from urllib.parse import urlsplit

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = Path(os.environ.get("MARTLET_PROGRAM", ROOT / ".build/release/martlet")).resolve()


def until(condition, what, seconds=60, pause=0.02):
    """Returns the first true result of the condition."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(pause)
    return result


def environment(url):
    """The variables for a program that uses the package of this checkout."""
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    package = str(ROOT / "Sources/Python")
    return {**os.environ, "MARTLET_URL": url, "PYTHONPATH": package, "PATH": path}


def call(url, method, path, body=None):
    """Sends one request without the package, and returns the status and the text."""
    with contextlib.closing(http.client.HTTPConnection(urlsplit(url).netloc, timeout=60)) as link:
        data = None if body is None else json.dumps(body)
        link.request(method, path, data, {"Content-Type": "application/json"} if data else {})
        response = link.getresponse()
        return response.status, response.read().decode()


def free_port():
    """A port below those of outgoing connections, so that it stays free while its node restarts."""
    for port in random.SystemRandom().sample(range(20000, 30000), 100):
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port
    raise AssertionError("no port is free")


class Node:
    def __init__(self, folder, *flags):
        self.folder = folder
        self.flags = flags
        self.url = f"http://127.0.0.1:{free_port()}"
        folder.mkdir()
        self.start()

    def start(self):
        log = self.folder / "log"
        command = [PROGRAM, "serve", "--data-dir", self.folder / "data", "--cores", "1"]
        command += ["--listen", urlsplit(self.url).netloc, "--cache-size", "64MiB"]
        command += ["--log-format", "json", *self.flags]
        clean = {name: value for name, value in os.environ.items() if "MARTLET_" not in name}
        with log.open("w") as output:
            self.process = subprocess.Popen(command, stderr=output, env=clean)

        def address():
            assert self.process.poll() is None, log.read_text()
            return re.search(r'"event":"ready".*"base":"([^"]+)"', log.read_text())

        try:
            self.url = until(address, "the node is ready")[1]
        except BaseException:
            self.kill()
            raise

    def kill(self):
        self.process.kill()
        self.process.wait()

    @contextlib.contextmanager
    def stopped(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def get(self, path):
        status, text = call(self.url, "GET", path)
        assert status == 200, text
        return json.loads(text)

    def metric(self, name):
        text = call(self.url, "GET", "/metrics")[1]
        values = re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", text)
        assert values, f"there is no metric {name}"
        return sum(map(float, values))


def split(nodes, key):
    """Splits the region of a versioned key. Only its leader accepts the request."""

    def is_split(node):
        region = node.get(f"/v1/regions?space=kv&key={key}")["regions"][0]["region_id"]
        path = f"/v1/regions/{region}/split"
        return call(node.url, "POST", path, {"key": key, "space": "kv"})[0] == 200

    until(lambda: any(map(is_split, nodes)), f"a region starts at {key}")


def leader(nodes):
    """Returns the node that leads region 1."""

    def leads(node):
        status = node.get("/v1/status")
        return status.get("leader_store_id") == status["store_id"]

    return until(lambda: next(filter(leads, nodes), None), "a node leads")


@contextlib.contextmanager
def refusing_address():
    """An address of this test that refuses connections: its port is bound, but does not listen."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{bound.getsockname()[1]}"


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
            link = http.client.HTTPConnection(urlsplit(proxy.node.url).netloc, timeout=60)
            with contextlib.closing(link):
                link.request(self.command, self.path, body, dict(self.headers))
                response = link.getresponse()
                status, answer = response.status, response.read()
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

    do_GET = do_PUT = do_POST = do_DELETE = forward

    def log_message(self, *_):
        """The requests would only lengthen the report of a failed test."""


def problem(status, code, retry="no"):
    return status, json.dumps({"code": code, "detail": "Injected.", "retry": retry}).encode()
