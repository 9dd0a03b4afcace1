"""Sends a request to one node after the other, until it has an outcome or the time is over.

All attempts of a write have the same bytes and the same `Idempotency-Key`, so it takes effect at
most once. After an attempt that may have been carried out, only an outcome that the cluster
records ends the uncertainty. History otherwise: (1) a commit succeeds, and its response is lost;
(2) the repetition gets 503, or 401 from a proxy; (3) the caller hears that nothing was written,
and runs the transaction again.
"""

from __future__ import annotations

import http.client
import json
import random
import ssl
import time
import uuid
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple
from urllib.parse import urlencode

from ._connections import Connections
from ._errors import (
    AccessDenied,
    MartletError,
    OutcomeUnknown,
    ServerError,
    TooLarge,
    Unavailable,
    UntrustedCertificate,
    error_of,
)
from ._values import Json

#: The largest body that a node accepts. It would close the connection during a larger one.
BODY_BYTES_MAX: Final = 16 << 20
#: The longest timeout that a node accepts.
TIMEOUT_SECONDS_MAX: Final = 600
#: With several addresses an attempt gets this share of the timeout, so that a node which hangs
#: leaves time for the others.
ATTEMPT_SHARE: Final = 1 / 3
#: The node gets this share of an attempt as its timeout, so that its response arrives in time.
NODE_SHARE: Final = 0.9
#: An attempt with less time, in seconds, could only make the outcome uncertain.
ATTEMPT_SECONDS_MIN: Final = 0.05
#: The first and the longest pause between attempts, in seconds.
PAUSE_SECONDS: Final = (0.01, 1.0)

#: The media type of a page of rows in Arrow.
ARROW: Final = "application/vnd.apache.arrow.stream"

#: The refusals that the cluster records under an `Idempotency-Key`, as it records a success.
_RECORDED_CODES: Final = frozenset(
    (
        "txn_conflict",
        "txn_aborted",
        "precondition_failed",
        "key_not_found",
        "not_a_number",
        "number_overflow",
    )
)
# The caller may seed the global generator, and forked processes would then pause in step.
jitter: Final = random.SystemRandom()


def pauses() -> Iterator[float]:
    """Yields random pauses in seconds, whose limit doubles."""
    limit = PAUSE_SECONDS[0]
    while True:
        yield jitter.uniform(limit / 2, limit)
        limit = min(limit * 2, PAUSE_SECONDS[1])


@dataclass(frozen=True)
class Request:
    method: str
    target: str
    body: bytes | None = field(default=None, repr=False)
    #: With `ARROW` the response has the members `arrow` and `next_cursor`.
    accept: str | None = field(default=None, kw_only=True)
    #: None for a request that changes nothing.
    idempotency_key: str | None = None
    #: When the request was made, in seconds since 1970.
    created: float = field(default_factory=time.time)
    #: The seconds for which the node may wait for an event. They are added to the timeout.
    wait: int = 0

    @staticmethod
    def get(path: str, query: Json | None = None) -> Request:
        return Request("GET", _target(path, query))

    @staticmethod
    def long_poll(path: str, query: Json, wait: int) -> Request:
        return Request("GET", _target(path, {**query, "wait_seconds": wait}), wait=wait)

    @staticmethod
    def write(method: str, path: str, body: Json | None, query: Json | None = None) -> Request:
        encoded = None if body is None else encode_body(body)
        return Request(method, _target(path, query), encoded, str(uuid.uuid4()))


def encode_body(body: Json) -> bytes:
    encoded = json.dumps(body, separators=(",", ":"), allow_nan=False).encode()
    if len(encoded) > BODY_BYTES_MAX:
        raise TooLarge(
            f"The request has {len(encoded)} bytes in JSON, and the limit is {BODY_BYTES_MAX}. "
            "Nothing was written. Divide it into smaller transactions."
        )
    return encoded


def _target(path: str, query: Json | None) -> str:
    return f"{path}?{urlencode(query)}" if query else path


class _Failure(NamedTuple):
    error: MartletError
    #: Whether this attempt may have been carried out.
    is_uncertain: bool = False
    #: Whether the same node may succeed later.
    is_temporary: bool = False
    #: Whether another node may succeed.
    is_local: bool = False


class Transport:
    def __init__(self, urls: Sequence[str], tls_ca: str | None, authorization: str | None) -> None:
        if not urls:
            raise ValueError("Give at least one address, such as http://127.0.0.1:7171.")
        self.nodes = [Connections(url, tls_ca) for url in urls]
        self._headers = {"User-Agent": "martlet-python"}
        if authorization is not None:
            # The message of http.client would contain the secret.
            if not (authorization.isascii() and authorization.isprintable()):
                raise ValueError("authorization must be printable ASCII. Remove any line end.")
            self._headers["Authorization"] = authorization
        #: The index of the node that gets the next request.
        self._current = 0

    def send(self, request: Request, timeout: float, *, is_uncertain: bool = False) -> Json:
        """Returns the response. `is_uncertain` says that the request has been sent before."""
        deadline = time.monotonic() + timeout
        limit = timeout * ATTEMPT_SHARE if len(self.nodes) > 1 else timeout
        first = self._current
        order = [(first + step) % len(self.nodes) for step in range(len(self.nodes))]
        error: MartletError | None = None
        latest = deadline + request.wait
        for pause in pauses():
            for index in list(order):
                remaining = deadline - time.monotonic()
                if error and remaining < ATTEMPT_SECONDS_MIN:
                    break
                seconds = max(min(limit, remaining), ATTEMPT_SECONDS_MIN)
                outcome = self._attempt(self.nodes[index], request, seconds)
                # The time that a long poll has waited leaves the timeout to the other attempts.
                deadline = min(time.monotonic() + remaining, latest)
                if not isinstance(outcome, _Failure):
                    self._current = index
                    return outcome
                error = outcome.error
                if error.code in _RECORDED_CODES:
                    self._current = index
                    raise error
                is_uncertain |= outcome.is_uncertain
                if not outcome.is_local:
                    order.clear()
                    break
                self._current = (index + 1) % len(self.nodes)
                if not outcome.is_temporary:
                    order.remove(index)
            wait = pause + (error.problem.get("retry_after", 0) if error else 0)
            if not order or time.monotonic() + wait + ATTEMPT_SECONDS_MIN > deadline:
                break
            time.sleep(wait)
        assert error is not None
        if is_uncertain and request.idempotency_key is not None:
            raise _unknown_outcome(request, error) from error
        raise error

    def _attempt(self, node: Connections, request: Request, seconds: float) -> Json | _Failure:
        headers = {**self._headers, "Request-Timeout": f"{seconds * NODE_SHARE:.3f}"}
        if request.accept is not None:
            headers["Accept"] = request.accept
        if request.body is not None:
            headers["Content-Type"] = "application/json"
        if request.idempotency_key is not None:
            headers["Idempotency-Key"] = request.idempotency_key
        try:
            connection = node.take(seconds + request.wait)
        except ssl.SSLCertVerificationError as cause:
            message = (
                f"The certificate of {node.url} is not trusted: {cause.verify_message}. Check the "
                "host name, and name the file of its authority in tls_ca= or MARTLET_TLS_CA."
            )
            return _Failure(UntrustedCertificate(message), is_local=True)
        except OSError as cause:
            return _Failure(_unreachable(node, cause), is_temporary=True, is_local=True)
        try:
            connection.request(request.method, request.target, request.body, headers)
            response = connection.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException) as cause:
            connection.close()
            error = _unreachable(node, cause)
            return _Failure(error, is_uncertain=True, is_temporary=True, is_local=True)
        except BaseException:
            connection.close()
            raise
        node.give_back(connection)
        if response.status == 200 and response.getheader("Content-Type") == ARROW:
            return {"arrow": body, "next_cursor": response.getheader("Martlet-Next-Cursor")}
        return _interpret(node.url, response.status, body)

    def close(self) -> None:
        for node in self.nodes:
            node.close()


def _interpret(url: str, status: int, body: bytes) -> Json | _Failure:
    try:
        document = json.loads(body)
    except ValueError:
        document = None
    if isinstance(document, dict) and status in (200, 201):
        return document
    # A proxy may send JSON with a code too, but not with all members of a problem.
    is_problem = isinstance(document, dict) and document.keys() >= {"code", "retry", "detail"}
    error = error_of(url, status, document if is_problem else None)
    # A removed store responds with 503 too, but never recovers.
    is_removed = error.code == "not_ready" and error.problem["retry"] == "no"
    return _Failure(
        error,
        is_uncertain=isinstance(error, ServerError)
        or error.code == "outcome_unknown"
        or (status >= 500 and not is_problem),
        is_temporary=isinstance(error, Unavailable) and not is_removed,
        is_local=isinstance(error, (Unavailable, ServerError, AccessDenied)),
    )


def _unreachable(node: Connections, cause: Exception) -> Unavailable:
    error = Unavailable(
        f"No response from {node.url}: {str(cause) or type(cause).__name__}. "
        "Check that the node runs, and its address and scheme."
    )
    error.__cause__ = cause
    return error


def _unknown_outcome(request: Request, last: MartletError) -> OutcomeUnknown:
    error = OutcomeUnknown(
        "The write may or may not have taken effect. Do not send a new one: pass this exception "
        f"to Client.repeat(), and it takes effect once. The last attempt ended with: {last}",
        {"code": "outcome_unknown"},
    )
    error.request = request
    return error
