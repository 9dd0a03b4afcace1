"""The exceptions. Each class stands for the problems that need the same reaction."""

from __future__ import annotations

from typing import Any

from ._request import Request
from ._values import decode


class MartletError(Exception):
    """A request has failed. A write then had no effect, except after `OutcomeUnknown`.

    That holds for each single operation of a batch, and for each step of a write in steps.
    """

    def __init__(self, message: str, problem: dict[str, Any] | None = None) -> None:
        super().__init__(message)
        #: The problem document of the node. It is empty if no node has sent one.
        self.problem: dict[str, Any] = problem or {}

    @property
    def code(self) -> str | None:
        """The stable code of the problem, such as `txn_conflict`."""
        return self.problem.get("code")


class InvalidRequest(MartletError):
    """The node refuses the request as it is."""


class TooLarge(InvalidRequest):
    """A key, a value, a request or its response exceeds a limit."""


class AccessDenied(MartletError):
    """The node or a proxy refuses this client, or its token lacks a right."""


class UntrustedCertificate(MartletError):
    """The certificate of the node cannot be verified."""


class KeyNotFound(MartletError):
    """The key has no value."""


class PreconditionFailed(MartletError):
    """The condition `if_version` or `if_absent` is false."""


class Conflict(MartletError):
    """Another client has changed a key that the transaction has read or writes."""


class Deadlock(Conflict):
    """Open transactions have waited for each other. `problem["chain"]` lists them."""


class TransactionAborted(Conflict):
    """An open transaction was idle, has lost its node or a step, or an operator has ended it."""


class SnapshotExpired(MartletError):
    """The version is older than the history that the cluster keeps."""


class HistoryLost(SnapshotExpired):
    """A watch is further behind than the history that the cluster keeps."""


class WatchClosed(MartletError):
    """The watch or its client was closed."""


class NotANumber(MartletError):
    """An operation needs an integer, and the key has another value."""


class NumberOverflow(MartletError):
    """The result of an increment has more than 64 bits, or that of a patch more than 38 digits."""


class NotJSON(MartletError):
    """A patch needs JSON, and the key has another value."""


class PatchFailed(MartletError):
    """A step of a patch does not fit the value, or is a false test. See `problem["step"]`."""


class Unavailable(MartletError):
    """No node could serve the request within the timeout. It may succeed later."""


class Overloaded(Unavailable):
    """The nodes have too many requests, or the token has reached its limit."""


class QuotaExceeded(MartletError):
    """The write stores a value under a prefix that is above its quota. Deletes still work."""


class DiskFull(Unavailable):
    """The nodes have no space for the write."""


class ServerError(MartletError):
    """A node has failed internally, or the address belongs to another service."""


class OutcomeUnknown(MartletError):
    """The write may have taken effect, or may do so later. `Client.repeat` decides it.

    This is no `Unavailable`, so that code which retries that exception never writes twice.
    """

    #: The request with its `Idempotency-Key`.
    request: Request
    #: The SHA-256 of the `Authorization` with which the request was sent.
    _sender: str | None = None


class BatchFailed(MartletError):
    """Some operations of a batch have failed. The others have taken effect."""

    #: The result or the exception of each operation, in their order.
    results: list[Any]
    #: The exceptions, by the index of their operation.
    errors: dict[int, MartletError]

    @staticmethod
    def of(results: list[Any]) -> BatchFailed:
        errors = {at: each for at, each in enumerate(results) if isinstance(each, MartletError)}
        first = min(errors)
        error = BatchFailed(
            f"{len(errors)} of {len(results)} operations have failed, and the others have taken "
            f"effect. Handle each of errors. The first has the index {first}: {errors[first]}"
        )
        error.results, error.errors = results, errors
        return error


class TypeMismatch(MartletError):
    """A value does not have the type of its column."""

    #: The key of the value. It is None for a row that was about to be written.
    key: bytes | None = None


class UniqueViolation(MartletError):
    """Another row has the same values in a unique index.

    This is no `Conflict`, because a repetition does not help.
    """

    @property
    def index(self) -> str:
        return str(self.problem.get("index", ""))

    @property
    def key(self) -> bytes:
        """The key of the refused row. The row that has the values is never named."""
        return decode(self.problem, "key")


class LockTimeout(MartletError):
    """Another client has held the lock for the whole waiting time."""


class LockLost(MartletError):
    """The lock was deleted, or could not be renewed in time."""


_BY_CODE: dict[str, type[MartletError]] = {
    "history_lost": HistoryLost,
    "key_not_found": KeyNotFound,
    "key_too_large": TooLarge,
    "not_a_number": NotANumber,
    "not_json": NotJSON,
    "number_overflow": NumberOverflow,
    "patch_failed": PatchFailed,
    "quota_exceeded": QuotaExceeded,
    "type_mismatch": TypeMismatch,
    "unique_violation": UniqueViolation,
    "txn_conflict": Conflict,
    "txn_aborted": Conflict,
    "txn_deadlock": Deadlock,
    "txn_ended": TransactionAborted,
    "txn_expired": TransactionAborted,
    "lock_timeout": LockTimeout,
    "change_in_progress": Unavailable,
}
_BY_STATUS: dict[int, type[MartletError]] = {
    401: AccessDenied,
    403: AccessDenied,
    408: Unavailable,
    410: SnapshotExpired,
    412: PreconditionFailed,
    413: TooLarge,
    414: TooLarge,
    421: AccessDenied,
    429: Overloaded,
    431: TooLarge,
    502: Unavailable,
    503: Unavailable,
    504: Unavailable,
    507: DiskFull,
}


def cause_of(error: MartletError) -> str:
    """Names an error within another message. It leaves out the advice of the node, which knows
    nothing of earlier requests, and may say that nothing was written."""
    return error.code or str(error)


def error_of(url: str, status: int, problem: dict[str, Any] | None) -> MartletError:
    """Returns the exception for a response. A proxy's response has no problem document."""
    if problem is None:
        return _BY_STATUS.get(status, ServerError)(
            f"{url} responded with status {status}, but not as a Martlet node does. "
            "Check the address, and the proxy if there is one."
        )
    if problem["code"] == "txn_ended" and problem.get("retry") != "new_transaction":
        # This is no `Conflict`, after which callers run their transaction again.
        return InvalidRequest(
            "txn_ended: Another request has committed the transaction, or is committing it. Do "
            "not run it again unless GET /v1/txns/{txn_id} shows not_committed.",
            problem,
        )
    other = InvalidRequest if 400 <= status < 500 else ServerError
    kind = _BY_CODE.get(problem["code"]) or _BY_STATUS.get(status, other)
    error = kind(f"{problem['code']}: {problem.get('detail', '')}", problem)
    if isinstance(error, TypeMismatch):
        error.key = decode(problem, "key")
    return error
