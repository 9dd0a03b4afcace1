"""What a failed attempt says about its request, and about further attempts."""

from __future__ import annotations

import json
import re
import ssl
from decimal import Decimal
from typing import Any, Final, NamedTuple

from .._errors import (
    AccessDenied,
    MartletError,
    ServerError,
    Unavailable,
    UntrustedCertificate,
    error_of,
)
from .._values import Json
from .connections import Connections

#: The refusals that the cluster records under an `Idempotency-Key`, as it records a success,
#: and the final states of an open transaction.
_RECORDED_CODES: Final = frozenset(
    (
        "txn_conflict",
        "txn_aborted",
        "txn_deadlock",
        "txn_ended",
        "txn_expired",
        "precondition_failed",
        "key_not_found",
        "not_a_number",
        "number_overflow",
        "not_json",
        "patch_failed",
        "patch_too_large",
        "unique_violation",
        "type_mismatch",
    )
)
#: The refusals that follow from the bytes of a request alone, so that every attempt gets them.
_MALFORMED_CODES: Final = frozenset(
    (
        "body_required",
        "invalid_base64",
        "invalid_range",
        "key_empty",
        "key_too_large",
        "malformed_json",
        "target_too_long",
        "value_too_large",
    )
)
#: The places of the mistakes that another release may accept during an upgrade: an operation, which
#: a later one may know, and a whole patch, whose shape an earlier one does not check.
_DISPUTED_POINTER: Final = re.compile(r"/op$|^body$|^/(then|otherwise|ops)/\d+/value[^/]*$")


class Failure(NamedTuple):
    error: MartletError
    #: Whether this attempt may have been carried out.
    is_uncertain: bool = False
    #: Whether the same node may succeed later.
    is_temporary: bool = False
    #: Whether another node may succeed.
    is_local: bool = False
    #: The status of the response, or 0 without one.
    status: int = 0

    @property
    def is_final(self) -> bool:
        """Whether this refusal also decides the earlier attempts of a write."""
        code, problem = self.error.code, self.error.problem
        if code == "request_too_large":
            # Without `actual`, the stored keys exceed the limit, and they change between attempts.
            return "actual" in problem
        if code == "invalid_argument":
            mistakes = problem.get("errors", ())
            return not any(_DISPUTED_POINTER.search(each["pointer"]) for each in mistakes)
        return code in _RECORDED_CODES or code in _MALFORMED_CODES

    @property
    def is_denial(self) -> bool:
        """Whether the token or a right is refused."""
        return self.status in (401, 403)


def more_telling(earlier: Failure | None, later: Failure) -> Failure:
    """Chooses the failure that a request reports. A node that is down must not hide why another
    one has refused it."""
    if earlier is None or not later.is_local:
        return later
    return max(later, earlier, key=lambda each: (each.is_denial, each.status > 0))


def interpret(url: str, status: int, body: bytes, is_exact: bool) -> Json | Failure:
    try:
        document = json.loads(body, parse_float=Decimal if is_exact else None)
    except ValueError:
        document = None
    if isinstance(document, dict) and status in (200, 201):
        return document
    return refused(url, status, document)


def refused(url: str, status: int, document: Any) -> Failure:
    """`document` is the JSON of a response, or the error of one operation of a batch."""
    # A proxy may send JSON with a code too, but not with all members of a problem.
    is_problem = isinstance(document, dict) and document.keys() >= {"code", "retry", "detail"}
    error = error_of(url, status, document if is_problem else None)
    # A removed store responds with 503 too, but never recovers.
    is_removed = error.code == "not_ready" and error.problem["retry"] == "no"
    return Failure(
        error,
        is_uncertain=(isinstance(error, ServerError) and not 400 <= status < 500)
        or error.code == "outcome_unknown"
        or (status >= 500 and not is_problem),
        is_temporary=isinstance(error, Unavailable) and not is_removed,
        is_local=isinstance(error, (Unavailable, ServerError, AccessDenied)) or not is_problem,
        status=status,
    )


def broken(node: Connections, cause: OSError, was_sent: bool) -> Failure:
    if isinstance(cause, ssl.SSLCertVerificationError) and not was_sent:
        message = (
            f"The certificate of {node.url} is not trusted: {cause.verify_message}. Check the "
            "host name, and name the file of its authority in tls_ca= or MARTLET_TLS_CA."
        )
        return Failure(UntrustedCertificate(message), is_local=True)
    error = Unavailable(
        f"No response from {node.url}: {str(cause) or type(cause).__name__}. "
        "Check that the node runs, and its address and scheme."
    )
    error.__cause__ = cause
    return Failure(error, is_uncertain=was_sent, is_temporary=True, is_local=True)
