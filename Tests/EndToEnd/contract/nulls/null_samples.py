"""Valid requests, which together set every field of every body.

The forms in base64 are derived. Parameters come from the document, so a route without a body needs
a sample only if it is invalid without arguments. null_probe.py replaces the words with a `$`.
"""

from dataclasses import dataclass, field
from typing import Any

from document import Json


@dataclass(frozen=True)
class Sample:
    body: Any = None
    # The parameters in the path, the query and the header.
    arguments: Json = field(default_factory=dict)
    # The problem of a valid request that a lone node cannot carry out.
    code: str | None = None


def bodies(*samples: Json, **arguments: str) -> list[Sample]:
    return [Sample(body, arguments) for body in samples]


def given(**arguments: str) -> list[Sample]:
    return [Sample(arguments=arguments)]


def having(fields: Json, samples: list[Json]) -> list[Json]:
    return [sample | fields for sample in samples]


def ops(**samples: list[Json]) -> list[Json]:
    return [fields | {"op": op} for op, each in samples.items() for fields in each]


def each_in(name: str, elements: list[Json], **others: object) -> list[Json]:
    return [{name: [element], **others} for element in elements]


# Both key spaces have these values before each request.
STORED = {"a": '{"n":1}', "b/1": '{"n":2,"t":"x"}', "b/2": '{"n":3}', "c": "7"}

KEY, TTL, PREVIOUS = {"key": "a"}, {"ttl_seconds": 3600}, {"return_previous": True}
ETAG, VERSION = {"if_etag": "*"}, {"if_version": "*"}
ABSENT = {"if_absent": False}
RANGES: list[Json] = [{"prefix": "b/"}, {"start": "b", "end": "b/2"}]
SCANS = [RANGES[0] | {"limit": 1, "reverse": True}, RANGES[1] | {"keys_only": True}]
SCANS += [{"delimiter": "/"}]
DELETIONS = [*RANGES, {"all": True, "dry_run": False}]
PUTS: list[Json] = [KEY | {"value": "1"} | TTL, KEY | {"value_json": [1]}]
RAW_PUTS = having(ETAG | PREVIOUS | ABSENT, PUTS)
TOUCHES: list[Json] = [KEY | TTL, KEY | {"persist": True}]
INCREMENTS: list[Json] = [{"key": "c", "delta": 2} | TTL]
SWAPS = having({"previous_value": STORED["a"]}, PUTS)
SWAPS += [{"key": "c", "previous_value": "7", "previous_absent": False, "delete": True}]
PATCHES = ops(
    merge=[{"key": "new", "value_json": {"n": 5}, "create": True}],
    patch=[KEY | {"value": '[{"op":"remove","path":"/n"}]'}],
)
COMPARISONS = having(
    {"key": "c"},
    [{"exists": True}, {"version": "$version"}, {"value": "7"}, {"not_equal": "8"}]
    + [{"less": 8}, {"at_most": 7}, {"greater": 6}, {"at_least": 7}],
) + [KEY | {"path": "/n", "op": "eq", "value_json": 1}]

RAW_OPS = ops(get=[KEY], put=RAW_PUTS, delete=[KEY | ETAG], cas=SWAPS, increment=INCREMENTS)
RAW_OPS += ops(touch=having(ETAG, TOUCHES), delete_range=DELETIONS)
RAW_OPS += ops(scan=[*SCANS, {"cursor": "$raw_cursor"}])
READS = ops(get=[KEY], scan=SCANS, count=RANGES)
WRITES = ops(put=PUTS, delete=[KEY])
KEY_WRITES = having(PREVIOUS, WRITES) + having({"return_entry": True}, PATCHES)
KEY_WRITES += ops(touch=TOUCHES, increment=INCREMENTS)
OTHER_WRITES = ops(delete_range=DELETIONS, insert=[{"prefix": "b/", "value": "1"}])
CREATION = ops(put=[{"key": "new", "value": "1", "must_be_absent": True}])
LOCKS = ops(get=[KEY | {"lock": True}, KEY | {"lock_mode": "shared"}])
UNLOCKED = ops(put=[{"key": "new", "value": "1", "lock": False}], unlock=[KEY | {"keep": "shared"}])
STEPS = READS + WRITES + PATCHES + CREATION + LOCKS + UNLOCKED
READ_SET = {"read_version": "$version", "read_keys": [KEY], "read_ranges": RANGES}
GUARDED = {"compare": COMPARISONS[:1], "ops": WRITES[:1]}

COLUMNS = [{"name": "n", "type": "int64"}, {"name": "t", "type": "int64", "path": "n"}]
CONDITIONS: Json = {
    "where": [{"column": "_key", "op": "ne", "value": "a"}],
    "where_any": [{"column": "_key", "op": "in", "values": ["b/1", "b/2"]}],
}
MATCHED = having({"matching": CONDITIONS | {"columns": COLUMNS, "invalid": "null"}}, RANGES)
ROW_WRITES = ops(
    delete=[*MATCHED, MATCHED[0] | {"limit": 1} | PREVIOUS],
    merge=[MATCHED[1] | {"value_json": {"n": 5}, "limit": 1, "return_entry": True}],
    patch=[MATCHED[0] | {"value": '[{"op":"remove","path":"/n"}]'}],
)
RANGE_COMPARISONS = having({"exists": False}, [RANGES[1], *MATCHED])
QUERIES: list[Json] = [
    {"cursor": "$cursor", "limit": 1, "invalid": "null", "select": ["_key"]},
    {"cursor": "$cursor", "at": "latest", "select": ["_key"]},
    RANGES[1] | {"at": "$version", "columns": COLUMNS},
    RANGES[0] | {"aggregates": [{"op": "max", "column": "_key", "name": "last"}]},
    RANGES[0] | {"group_by": ["_key"], "aggregates": [{"op": "count"}]},
    {
        "prefix": "b/",
        "select": ["_key"],
        **CONDITIONS,
        "order_by": [{"column": "_key", "descending": True}],
        "limit": 1,
        "index": "none",
        "paged": True,
    },
]
SETTINGS = {"history_seconds": 3600, "replicas": 5, "spread_by": ["zone"], "leader_zone": "east"}
SETTINGS |= {"replace_after_seconds": 7200, "merge_after_seconds": 7200, "balance": False}
SETTINGS |= {"move_bytes_per_second": 1 << 24}
TOKEN: Json = {"role": "monitor", "streams": 9, "audit": True, "secret_sha256": "ab" * 32} | TTL
TOKEN |= {f"{unit}_per_second": 100_000 for unit in ("requests", "bytes", "work")}
TOKEN |= {"write_bytes_per_day": 100_000}
TOKEN |= {"rights": [{"space": "kv", "prefix": "b/", "read": True, "write": True}], "rotate": False}
# A node may call an issuer, so this is its own address.
ISSUER: Json = {"issuer": "$url", "audience": "notes"}
GIVEN = ISSUER | {"claims": {"groups": "oncall"}, "any_subject": False, "audience_claim": "azp"}
GIVEN |= {"jwks": {"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "E" * 43}]}}
FETCHED = ISSUER | {"claims": {"groups": "oncall"}, "jwks_url": "$url/jwks"}
FETCHED |= {"ca_pem": "-----BEGIN CERTIFICATE-----"}
TAKEN_NAME = {"name": "admin", "If-None-Match": "*"}

SAMPLES: dict[str, list[Sample]] = {
    "rawGetValue": given(key="a", type="text", Range="bytes=0-1"),
    "rawPutValue": [Sample(b"1", KEY)],
    "rawGetEntry": given(key="a"),
    "rawPutEntry": bodies(*RAW_PUTS),
    "rawDeleteEntry": given(key="a"),
    "rawRunBatch": bodies(*each_in("ops", RAW_OPS)),
    "rawDeleteRange": bodies(*DELETIONS),
    "rawCompareAndSwap": bodies(*SWAPS),
    "rawTouchKey": bodies(*having(ETAG, TOUCHES)),
    "rawIncrementKey": bodies(*INCREMENTS),
    "getValue": given(key="a", type="text", Range="bytes=0-1"),
    "putValue": [Sample(b"1", KEY)],
    "patchValue": bodies({"n": 2}, key="a"),
    "insertValue": [Sample(b"1")],
    "getEntry": given(key="a"),
    "putEntry": bodies(*having(VERSION | ABSENT | PREVIOUS, PUTS)),
    "deleteEntry": given(key="a"),
    "watchKeys": given(since="$before"),
    "listChanges": given(since="$before"),
    "streamQuery": given(columns="n:int64", invalid="null"),
    "runQuery": bodies(*QUERIES),
    "runBatch": bodies(*each_in("ops", READS + having(VERSION, KEY_WRITES) + OTHER_WRITES))
    + bodies({"ops": ops(delete=[KEY | VERSION | ABSENT])}, *each_in("ops", ROW_WRITES))
    + bodies(*each_in("ops", STEPS), GUARDED, txn="$txn"),
    "runTxn": bodies(
        *each_in("then", READS + KEY_WRITES + OTHER_WRITES + ROW_WRITES),
        *each_in("compare", COMPARISONS + RANGE_COMPARISONS),
        {"compare": [KEY | {"exists": False}], "otherwise": WRITES},
    ),
    "commitWrites": bodies(
        *each_in("ops", WRITES + ops(delete_range=DELETIONS), read_version="$version"),
        READ_SET | {"ops": WRITES[:1]},
    ),
    "beginTxn": bodies(
        KEY | {"ttl_seconds": 60, "ends_with_connection": True, "reserve": RANGES},
        GUARDED,
        *each_in("ops", LOCKS),
    ),
    "commitTxn": bodies(
        GUARDED | READ_SET | {"check_writes": False}, *each_in("ops", CREATION), txn_id="$txn"
    ),
    "rollbackTxn": given(txn_id="$txn"),
    "keepTxnAlive": given(txn_id="$txn"),
    "listVersions": given(key="a"),
    "deleteRange": bodies(*DELETIONS),
    "touchKey": bodies(*having(VERSION | ABSENT, TOUCHES)),
    "incrementKey": bodies(*having(VERSION | ABSENT, INCREMENTS)),
    "undoChanges": bodies(*having({"version": "$before", "until": "$version"}, DELETIONS))
    + [Sample(KEY | {"time": "2000-01-01T00:00:00Z"}, code="snapshot_expired")],
    "changeSettings": bodies(SETTINGS),
    # The node calls a new store, so this has its own address.
    "addStore": bodies({"address": "$url", "nonce": "0123456789abcdef"}),
    "changeStore": [Sample({"empty": True}, code="store_not_found")],
    "restoreBackup": [Sample("$backup", {"dry_run": "true", "replace": "true"})],
    "changeLogSettings": bodies({"level": "info", "slow_ms": 50, "ttl_seconds": 60}),
    "estimateSizes": bodies({"space": "kv", "ranges": RANGES}),
    "createIndex": bodies(
        {"prefix": "i/", "columns": [COLUMNS[1] | {"descending": True}], "unique": True},
        {
            "prefix": "i/",
            "columns": COLUMNS[:1],
            "where": [
                COLUMNS[1] | {"type": "text", "op": "eq", "value": "1"},
                COLUMNS[0] | {"op": "in", "values": ["1"]},
            ],
            "per_folder": True,
        },
        name="i",
    ),
    "putQuota": bodies({"space": "kv", "prefix": "q/", "bytes": 1 << 30}, name="shop"),
    "splitRegion": [Sample(KEY | {"space": "kv"}, {"region_id": "99"}, "region_not_found")],
    "mergeRegions": bodies(KEY | {"space": "kv"}),
    "moveRegion": [Sample({"from_store_id": "1", "to_store_id": "2"}, code="store_not_found")],
    "transferLeader": bodies({"store_id": "1"}),
    "putToken": bodies(TOKEN, {"role": "monitor", "jwt": GIVEN}, name="shop")
    + [Sample({"role": "admin", "jwt": FETCHED}, TAKEN_NAME, "precondition_failed")],
    "setFailpoint": bodies({"actions": "off"}),
}
