"""HTTP requests to a node, without the Python package."""

import contextlib
import http.client
import json
import time
from dataclasses import dataclass
from urllib.parse import quote, urlsplit

from .settings import WAIT_SECONDS, require
from .waiting import until


def encode(body):
    return json.dumps(body, separators=(",", ":")).encode()


def target(path, **query):
    pairs = (f"{name}={quote(str(value))}" for name, value in query.items())
    return f"{path}?{'&'.join(pairs)}"


@dataclass(repr=False)
class Response:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def text(self):
        return self.body.decode(errors="replace")

    def json(self, **options):
        return json.loads(self.body, **options)

    @property
    def code(self):
        """The code of a problem, or None for another response."""
        is_problem = self.headers.get("Content-Type") == "application/problem+json"
        return self.json()["code"] if is_problem and self.body else None

    def __repr__(self):
        return f"{self.status} {self.body[:400].decode(errors='replace')}"


class Client:
    """One connection, for one thread. `secret` is the token of its requests."""

    def __init__(self, url, secret=None, timeout=WAIT_SECONDS + 30):
        self.connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=timeout)
        self.secret = secret
        self.used = time.monotonic()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.connection.close()

    def open(self, method, path, body=None, headers=None):
        """Returns the unread response. A body other than bytes or text is sent as JSON."""
        fields = {"Authorization": f"Bearer {self.secret}"} if self.secret else {}
        if isinstance(body, str):
            body = body.encode()
        elif body is not None and not isinstance(body, bytes):
            body, fields["Content-Type"] = encode(body), "application/json"
        # The node closes a connection that is idle for a minute.
        if time.monotonic() - self.used > 30:
            self.close()
        # A reset during the handshake leaves no socket, and so no response to read.
        if not self.connection.sock:
            self.connection.connect()
        # A node may refuse a request and close the connection before it has read the body.
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            self.connection.request(method, path, body, fields | dict(headers or {}))
        return self.connection.getresponse()

    def send(self, method, path, body=None, headers=None):
        try:
            response = self.open(method, path, body, headers)
            return Response(response.status, response.headers, response.read())
        except BaseException:
            self.close()
            raise
        finally:
            self.used = time.monotonic()

    def succeed(self, method, path, body=None, headers=None):
        """Returns the JSON of a success. Repeats the request while the node asks for that."""

        def attempt():
            response = self.send(method, path, body, headers)
            if response.code and response.json()["retry"] == "same_request":
                return None
            require(response.status < 300, f"{method} {path[:100]}: {response}")
            return response

        return until(attempt, f"{method} {path[:100]}", pause=0.05).json()


def send(url, method, path, body=None, headers=None, secret=None):
    """Sends one request on a connection of its own."""
    with Client(url, secret) as client:
        return client.send(method, path, body, headers)
