"""A request to the cluster, in a form that can be sent to any node and repeated."""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from typing import Literal
from urllib.parse import urlencode

from ._values import Json

IdempotencyKey = str | Literal[False] | None


@dataclass(frozen=True)
class Request:
    method: str
    target: str
    body: bytes | None = field(default=None, repr=False)
    #: The media type of the response, if it is not JSON.
    accept: str | None = field(default=None, kw_only=True)
    #: None for a request that changes nothing, and False for a write that cannot be repeated.
    idempotency_key: IdempotencyKey = None
    #: When the request was made, in seconds since 1970.
    created: float = field(default_factory=time.time)
    #: The seconds for which the node may wait for an event. They are added to the timeout.
    wait: int = 0
    #: False for the commit of an open transaction, whose key is the id in its target.
    sends_key: bool = True
    #: Whether the fractions of the response are `Decimal`.
    is_exact: bool = False
    #: Whether the comparison of a `/v1/txn` stands for `if_version`, so that a false one raises.
    has_precondition: bool = False

    @staticmethod
    def get(path: str, query: Json | None = None) -> Request:
        return Request("GET", target_of(path, query))

    @staticmethod
    def long_poll(path: str, query: Json, wait: int) -> Request:
        return Request("GET", target_of(path, {**query, "wait_seconds": wait}), wait=wait)


def target_of(path: str, query: Json | None) -> str:
    return f"{path}?{urlencode(query)}" if query else path
