"""A client for Martlet, a distributed transactional key-value service.

    db = martlet.Client("http://127.0.0.1:7171")
    db.put("greeting", "hello")

The client needs only the standard library. `snapshot` reads tables for Spark, DuckDB and Polars.
"""

from ._analytics.snapshot import Snapshot, snapshot
from ._client import Client
from ._errors import (
    AccessDenied,
    Conflict,
    DiskFull,
    HistoryLost,
    InvalidRequest,
    KeyNotFound,
    LockLost,
    LockTimeout,
    MartletError,
    NotANumber,
    NumberOverflow,
    OutcomeUnknown,
    Overloaded,
    PreconditionFailed,
    ServerError,
    SnapshotExpired,
    TooLarge,
    TypeMismatch,
    Unavailable,
    UntrustedCertificate,
)
from ._lock import Lock
from ._operations import (
    Compare,
    Count,
    Delete,
    DeleteRange,
    Get,
    Increment,
    Operation,
    Put,
    Scan,
    Touch,
    TxnResult,
)
from ._transaction import Transaction
from ._values import Entry
from ._watch import Change, Commit, Watch

__all__ = [
    "AccessDenied",
    "Change",
    "Client",
    "Commit",
    "Compare",
    "Conflict",
    "Count",
    "Delete",
    "DeleteRange",
    "DiskFull",
    "Entry",
    "Get",
    "HistoryLost",
    "Increment",
    "InvalidRequest",
    "KeyNotFound",
    "Lock",
    "LockLost",
    "LockTimeout",
    "MartletError",
    "NotANumber",
    "NumberOverflow",
    "Operation",
    "OutcomeUnknown",
    "Overloaded",
    "PreconditionFailed",
    "Put",
    "Scan",
    "ServerError",
    "Snapshot",
    "SnapshotExpired",
    "TooLarge",
    "Touch",
    "Transaction",
    "TxnResult",
    "TypeMismatch",
    "Unavailable",
    "UntrustedCertificate",
    "Watch",
    "snapshot",
]
