"""Requests with tokens, and a node or cluster that has them."""

import contextlib
import http.client
import json
import re
from typing import NamedTuple
from urllib.parse import urlsplit

from nodes import until


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    text: str

    @property
    def json(self):
        return json.loads(self.text)

    @property
    def code(self):
        return self.json.get("code")


def send(node, secret, request, body=None, headers=None):
    """Sends "METHOD TARGET". The body of a watch is left unread, because it has no end."""
    fields = {"Authorization": f"Bearer {secret}"} if secret else {}
    if isinstance(body, dict):
        body, fields = json.dumps(body), fields | {"Content-Type": "application/json"}
    method, target = request.split()
    link = http.client.HTTPConnection(urlsplit(node.url).netloc, timeout=60)
    with contextlib.closing(link):
        link.request(method, target, body, fields | (headers or {}))
        with link.getresponse() as response:
            is_endless = target.startswith("/v1/watch") and response.status == 200
            text = "" if is_endless else response.read().decode(errors="replace")
            return Answer(response.status, response.headers, text)


def right(space, prefix, actions="rw"):
    return {"space": space, "prefix": prefix, "read": "r" in actions, "write": "w" in actions}


class Admin:
    """Creates the first token of a cluster, and further ones with it."""

    def __init__(self, node):
        self.node = node
        self.secret = None
        self.secret = self.create("admin", role="admin")
        self.file = node.folder / "admin.token"
        self.file.write_text(self.secret + "\n")

    def send(self, request, body=None):
        answer = send(self.node, self.secret, request, body)
        assert answer.status in (200, 201), answer.text
        return answer

    def create(self, name, *rights, **terms):
        """Returns the secret."""
        return self.send(f"PUT /v1/tokens/{name}", {"rights": rights, **terms}).json.get("secret")

    def metric(self, node, name):
        text = send(node, self.secret, "GET /metrics").text
        return sum(map(float, re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", text)))


def await_status(node, secret, request, status, seconds=60):
    until(
        lambda: send(node, secret, request).status == status,
        f"{request} gets {status}",
        seconds,
        pause=0.1,
    )
