"""Loopback servers that play a node or a proxy, and fail as a script says.

A script is a list of steps. Each request takes the next step, and the last step is repeated.
"""

import contextlib
import http.server
import json
import threading
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Literal

from harness import refusing_address
from scripted_tokens import Tokens

#: A slow response has so many pieces, and takes this share of the client's timeout. That is more
#: than the third which one of several addresses gets, while each pause is far less.
SLOW_PIECES, SLOW_SHARE = 20, 0.5
#: A creeping response takes this multiple of the timeout.
CREEPING_SHARE = 1.5
#: The responses to a GET of the key `n`, to its scan, and to its increment. All have the value 7.
ENTRY = {"key": "n", "value": "7", "version": "1"}
PAGE = {"entries": [ENTRY], "version": "1"}
SUM = {"succeeded": True, "results": [{"ok": True, "value": "7"}], "version": "1"}


@dataclass(frozen=True)
class Reply:
    status: int
    media_type: str
    body: bytes


#: `answer` succeeds, and `slow` and `creep` do so in pieces. `drop` closes the connection after the
#: request, and `cut` in the middle of the response. `hang` and `stall` keep it open there.
Step = Reply | Literal["answer", "slow", "creep", "drop", "cut", "hang", "stall"]


@dataclass(frozen=True)
class Renewal:
    """Ends the valid secret and puts another one into the file, before it takes a step."""

    secret: str
    step: Step
    #: So many requests with the new secret get 503, like a JWT whose key is not fetched yet.
    undecided: int = 0


#: `stopped` refuses connections. `cleartext` has an address with https, but no TLS.
Script = Sequence[Step | Renewal] | Literal["stopped", "cleartext"]


def refusal(status: int, code: str, retry: str = "no", **fields: object) -> Reply:
    problem = {"status": status, "code": code, "detail": "Scripted.", "retry": retry, **fields}
    return Reply(status, "application/problem+json", json.dumps(problem).encode())


def proxy_page(status: int) -> Reply:
    return Reply(status, "text/html", b"<html>This is the proxy.</html>")


@dataclass(frozen=True)
class Received:
    body: bytes
    idempotency_key: str | None


class ScriptedNode(http.server.ThreadingHTTPServer):
    def __init__(
        self, steps: Script, timeout: float, received: list[Received], tokens: Tokens | None
    ) -> None:
        super().__init__(("127.0.0.1", 0), Player)
        self.steps, self.received, self.tokens = list(steps), received, tokens
        self.durations = {"slow": timeout * SLOW_SHARE, "creep": timeout * CREEPING_SHARE}
        self.has_ended = threading.Event()

    def next_step(self) -> Step:
        step = self.steps.pop(0) if len(self.steps) > 1 else self.steps[0]
        if not isinstance(step, Renewal):
            return step
        self.tokens.replace(step.secret, step.undecided)
        return step.step


class Player(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: ScriptedNode

    def handle(self) -> None:
        # A client closes the connection of an attempt that it has given up.
        with contextlib.suppress(ConnectionError):
            if self.rfile.peek(1).startswith(b"\x16"):
                self.wfile.write(b"HTTP/1.1 400 This port has no TLS\r\n\r\n")
            else:
                super().handle()

    def play(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if tokens := self.server.tokens:
            if self.headers["Authorization"] != f"Bearer {tokens.valid}":
                return self.respond(refusal(401, "unauthenticated"))
            if tokens.undecided:
                tokens.undecided -= 1
                return self.respond(refusal(503, "not_ready", "yes"))
            if self.path == "/v1/token":
                description = json.dumps(tokens.description()).encode()
                return self.respond(Reply(200, "application/json", description))
            tokens.used.append(tokens.valid)
        self.server.received.append(Received(body, self.headers["Idempotency-Key"]))
        step = self.server.next_step()
        if step not in ("drop", "hang"):
            self.respond(step)
        if step in ("hang", "stall"):
            self.server.has_ended.wait()
        self.close_connection = step in ("drop", "cut", "hang", "stall")

    def respond(self, step: Step) -> None:
        read = PAGE if self.path.startswith("/v1/scan") else ENTRY
        success = json.dumps(read if self.command == "GET" else SUM).encode()
        reply = step if isinstance(step, Reply) else Reply(200, "application/json", success)
        body = reply.body
        self.send_response(reply.status)
        self.send_header("Content-Type", reply.media_type)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if step in ("slow", "creep"):
            for index in range(SLOW_PIECES):
                self.wfile.write(body[index : index + 1])
                self.server.has_ended.wait(self.server.durations[step] / SLOW_PIECES)
            body = body[SLOW_PIECES:]
        self.wfile.write(body[: len(body) // 2] if step in ("cut", "stall") else body)

    do_GET = do_POST = play

    def log_message(self, *_: object) -> None:
        """The requests would only lengthen the report of a failed test."""


@contextlib.contextmanager
def scripted_address(
    script: Script, timeout: float, received: list[Received], tokens: Tokens | None = None
) -> Iterator[str]:
    """Yields the address of a new server, which appends its requests to `received`."""
    if script == "stopped":
        with refusing_address() as address:
            yield address
        return
    scheme, steps = ("https", ["drop"]) if script == "cleartext" else ("http", script)
    with ScriptedNode(steps, timeout, received, tokens) as node:
        threading.Thread(target=node.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield f"{scheme}://127.0.0.1:{node.server_port}"
        finally:
            node.has_ended.set()
            node.shutdown()
