# The fields of each operation, as openapi.yaml has them, for schemathesis_hooks.py.
import re

TWINS = ["key", "value", "prefix", "start", "end", "delimiter", "previous_value", "not_equal"]
CONDITIONS = ("value", "not_equal", "less", "at_most", "greater", "at_least", "version", "exists")
BOUNDS = ("prefix", "start", "end")
KEY_BYTES, VALUE_BYTES = 4096, 4 << 20
# Fewer than the 10,000 that are allowed, because each operation may need its own disk sync.
OPS = 500
TAG = r'(?:W/)?(?:"[^\x00-\x20"\x7f]*"|[^\x00-\x20",*\x7f-\U0010ffff]+)'
TAGS = re.compile(rf"\s*(?:\*|(?:[,\s]*{TAG}\s*(?=,|$))+[,\s]*)\s*")
ADDRESS = re.compile(r"https?://[A-Za-z0-9._:\[\]-]{1,292}")
OWN_TAG = re.compile(r'\s*(?:\*|"?[0-9a-f]{32}"?)\s*')
# What each operation takes: in the raw space, in a transaction, and in the versioned space.
RAW = {
    "get": {"key"},
    "put": {"key", "value", "ttl_seconds", "if_etag", "if_absent", "return_previous"},
    "delete": {"key", "if_etag", "return_previous"},
    "cas": {"key", "previous_value", "previous_absent", "value", "delete", "ttl_seconds"},
    "scan": {*BOUNDS, "limit", "cursor", "reverse", "keys_only", "delimiter"},
    "delete_range": {*BOUNDS, "all", "dry_run"},
    "touch": {"key", "ttl_seconds", "persist", "if_etag"},
    "increment": {"key", "delta", "ttl_seconds"},
}
TXN = {op: names - {"if_etag", "if_absent"} for op, names in RAW.items() if op != "cas"}
PATCHES = ("merge", "patch")
TXN |= dict.fromkeys(PATCHES, TXN["put"] | {"create", "return_entry"})
TXN["insert"] = {"prefix", "value", "ttl_seconds"}
# Random JSON is hardly ever a list of steps.
STEPS = [{"op": "increment", "path": "/n", "value": 1}]
KV = TXN | {
    op: TXN[op] | {"if_version", "if_absent"}
    for op in ("put", "delete", "touch", "increment", *PATCHES)}
# What the writes by a condition take. Random text is hardly ever a condition either.
ROW_WRITES = {"delete": {*BOUNDS, "matching", "limit", "return_previous"}}
ROW_WRITES |= dict.fromkeys(PATCHES, {*BOUNDS, "matching", "limit", "value", "return_entry"})
ROW_FILTER = {
    "columns": [{"name": "n", "type": "int64"}], "where": [{"column": "n", "op": "not_null"}],
    "invalid": "null"}
COMMIT = {
    "put": {"key", "value", "ttl_seconds"}, "delete": {"key"}, "delete_range": {*BOUNDS, "all"}}
STEP = {
    "get": {"key", "lock"}, "put": COMMIT["put"] | {"must_be_absent"}, "delete": {"key"},
    "scan": TXN["scan"], "count": {*BOUNDS}, **dict.fromkeys(PATCHES, COMMIT["put"] | {"create"})}
BODIES = {
    ("POST", "/v1/regions/{region_id}/split"): ({"get": {"key", "space"}}, "get"),
    ("POST", "/v1/regions/merge"): ({"get": {"key", "space"}}, "get"),
    ("PUT", "/v1/raw/entry"): (RAW, "put"), ("POST", "/v1/raw/cas"): (RAW, "cas"),
    ("POST", "/v1/raw/delete-range"): (RAW, "delete_range"),
    ("POST", "/v1/raw/touch"): (RAW, "touch"), ("POST", "/v1/raw/increment"): (RAW, "increment"),
    ("PUT", "/v1/entry"): (KV, "put"), ("POST", "/v1/delete-range"): (KV, "delete_range"),
    ("POST", "/v1/touch"): (KV, "touch"), ("POST", "/v1/increment"): (KV, "increment"),
}
QUERIES = {
    ("GET", "/v1/raw/entry"): (RAW, "get"), ("DELETE", "/v1/raw/entry"): (RAW, "delete"),
    ("GET", "/v1/raw/scan"): (RAW, "scan"), ("GET", "/v1/raw/count"): (RAW, "scan"),
    ("GET", "/v1/entry"): (KV, "get"), ("DELETE", "/v1/entry"): (KV, "delete"),
    ("GET", "/v1/scan"): ({"scan": KV["scan"] | {"stream"}}, "scan"),
    ("GET", "/v1/count"): (KV, "scan"),
    ("GET", "/v1/debug/versions"): ({"get": {"key", "limit"}}, "get"),
}
# Lists of operations in a body, and what these take there.
LISTS = {
    ("POST", "/v1/raw/batch"): (RAW, ["ops"]), ("POST", "/v1/batch"): (KV, ["ops"]),
    ("POST", "/v1/txn"): (TXN, ["then", "otherwise"]), ("POST", "/v1/commit"): (COMMIT, ["ops"]),
    ("POST", "/v1/txns"): (STEP, ["ops"]),
}
VALUES = ("/v1/raw/kv/{key}", "/v1/kv/{key}")
# The routes that `txn` makes steps of an open transaction, and the parameters for that.
STEP_PATHS = ("/v1/kv/{key}", "/v1/entry", "/v1/scan", "/v1/count", "/v1/batch")
STEP_PARAMETERS = {"txn", "lock", "wait_seconds"}

# Who answers a read, how fresh, and until when: beside the fields of any operation.
READS_ONLY = {"consistency", "max_staleness_seconds", "replica", "min_version"}
RULE = READS_ONLY | {"timeout_ms", "at"}


def plain(name):
    """The name of a field without the suffix of its form."""
    return name.removesuffix("_base64").removesuffix("_json")


def is_version(text):
    return re.fullmatch(r"0|[1-9][0-9]{0,19}", text) is not None and int(text) < 1 << 64
