"""A client for Martlet, a distributed transactional key-value service.

    db = martlet.Client("http://127.0.0.1:7171")
    db.put("greeting", "hello")

`AsyncClient` has the same methods for asyncio. Both need only the standard library. `snapshot`
reads tables for Spark, DuckDB and Polars.
"""

from ._analytics.snapshot import Snapshot, snapshot
from ._client import AsyncClient, Client
from ._errors import (
    AccessDenied,
    BatchFailed,
    Conflict,
    Deadlock,
    DiskFull,
    HistoryLost,
    InvalidRequest,
    KeyNotFound,
    LockLost,
    LockTimeout,
    MartletError,
    NotANumber,
    NotJSON,
    NumberOverflow,
    OutcomeUnknown,
    Overloaded,
    PatchFailed,
    PreconditionFailed,
    QuotaExceeded,
    ServerError,
    SnapshotExpired,
    TooLarge,
    TransactionAborted,
    TypeMismatch,
    Unavailable,
    UniqueViolation,
    UntrustedCertificate,
    WatchClosed,
)
from ._follow import AsyncFollowedQuery, FollowedQuery, QueryResult
from ._indexes import Index
from ._json import LongFloat
from ._locks.lock import AsyncLock, Lock
from ._operations import (
    Compare,
    Count,
    Delete,
    DeleteRange,
    Get,
    Increment,
    Insert,
    Inserted,
    Merge,
    Operation,
    Patch,
    Patched,
    Put,
    Scan,
    Touch,
    TxnResult,
)
from ._queries import Matching, RowPage
from ._reads import AsyncRows, Rows
from ._row_writes import Changed, DeleteRows, MergeRows, PatchRows, RowWrite
from ._transactions.open import AsyncOpenTransaction, LockMode, OpenTransaction
from ._transactions.transaction import AsyncTransaction, Transaction
from ._values import KEEP, Entry, Page
from ._watch import AsyncWatch, Change, Commit, Watch

__version__ = "0.7.0"

__all__ = [
    "KEEP",
    "AccessDenied",
    "AsyncClient",
    "AsyncFollowedQuery",
    "AsyncLock",
    "AsyncOpenTransaction",
    "AsyncRows",
    "AsyncTransaction",
    "AsyncWatch",
    "BatchFailed",
    "Change",
    "Changed",
    "Client",
    "Commit",
    "Compare",
    "Conflict",
    "Count",
    "Deadlock",
    "Delete",
    "DeleteRange",
    "DeleteRows",
    "DiskFull",
    "Entry",
    "FollowedQuery",
    "Get",
    "HistoryLost",
    "Increment",
    "Index",
    "Insert",
    "Inserted",
    "InvalidRequest",
    "KeyNotFound",
    "Lock",
    "LockLost",
    "LockMode",
    "LockTimeout",
    "LongFloat",
    "MartletError",
    "Matching",
    "Merge",
    "MergeRows",
    "NotANumber",
    "NotJSON",
    "NumberOverflow",
    "OpenTransaction",
    "Operation",
    "OutcomeUnknown",
    "Overloaded",
    "Page",
    "Patch",
    "PatchFailed",
    "PatchRows",
    "Patched",
    "PreconditionFailed",
    "QueryResult",
    "QuotaExceeded",
    "Put",
    "RowPage",
    "RowWrite",
    "Rows",
    "Scan",
    "ServerError",
    "Snapshot",
    "SnapshotExpired",
    "TooLarge",
    "Touch",
    "Transaction",
    "TransactionAborted",
    "TxnResult",
    "TypeMismatch",
    "Unavailable",
    "UniqueViolation",
    "UntrustedCertificate",
    "Watch",
    "WatchClosed",
    "snapshot",
]
