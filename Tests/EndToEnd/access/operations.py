"""What each operation of openapi.yaml needs, as requests for the keys below `a/`.

A need is "nothing", "token", a role, or a key space with its actions, as in "kv:rw". A request that
would change the cluster names something that does not exist, and its row has the status for that.
"""

from typing import NamedTuple


class Case(NamedTuple):
    need: str
    target: str
    body: object = None
    #: The statuses with a sufficient token.
    statuses: tuple = (200, 201)
    headers: object = None


KEY, RANGE = {"key": "a/k"}, {"prefix": "a/"}
PUT = {"op": "put", **KEY, "value": "1"}
GET = {"op": "get", **KEY}
ABSENT = (404,)
INVALID = (400,)
#: Stands for the current version in a body.
VERSION = "<version>"


def keys(space, base):
    """The operations that both key spaces have."""
    read, write, both = (f"{space}:{actions}" for actions in ("r", "w", "rw"))
    value, entry = f"{base}/kv/a/k", f"{base}/entry"
    return {
        f"GET {base}/kv/{{key}}": [Case(read, value), Case(read, f"{base}/kv/a%2Fk")],
        f"HEAD {base}/kv/{{key}}": [Case(read, value)],
        f"PUT {base}/kv/{{key}}": [
            Case(write, value, b"1"),
            Case(both, value, b"1", headers={"If-Match": "*"}),
        ],
        f"DELETE {base}/kv/{{key}}": [
            Case(write, value),
            Case(both, value, headers={"If-Match": "*"}),
        ],
        f"GET {entry}": [Case(read, f"{entry}?key=a/k"), Case(read, f"{entry}?key_base64=YS9r")],
        f"PUT {entry}": [
            Case(write, entry, {**KEY, "value": "1"}),
            Case(both, entry, {**KEY, "value": "1", "return_previous": True}),
            Case(both, entry, {**KEY, "value": "1", "if_absent": True}, (412,)),
        ],
        f"DELETE {entry}": [
            Case(write, f"{entry}?key=a/k"),
            Case(both, f"{entry}?key=a/k&return_previous=true"),
        ],
        f"GET {base}/scan": [
            Case(read, f"{base}/scan?prefix=a/&delimiter=/"),
            Case(read, f"{base}/scan?start=a/&end=a0&reverse=true"),
            Case("admin", f"{base}/scan?prefix=a"),
            Case("admin", f"{base}/scan?start=a/"),
        ],
        f"GET {base}/count": [
            Case(read, f"{base}/count?prefix=a/"),
            Case("admin", f"{base}/count"),
        ],
        f"POST {base}/batch": [
            Case(read, f"{base}/batch", {"ops": [GET]}),
            Case(write, f"{base}/batch", {"ops": [PUT]}),
            Case(both, f"{base}/batch", {"ops": [PUT, GET]}),
            Case("admin", f"{base}/batch", {"ops": [PUT, {"op": "get", "key": "z"}]}),
        ],
        f"POST {base}/delete-range": [
            Case(both, f"{base}/delete-range", RANGE),
            Case(read, f"{base}/delete-range", {**RANGE, "dry_run": True}),
            Case("admin", f"{base}/delete-range", {"all": True}),
        ],
        f"POST {base}/touch": [Case(both, f"{base}/touch", {**KEY, "ttl_seconds": 600})],
        f"POST {base}/increment": [Case(both, f"{base}/increment", KEY)],
    }


def rows(need, *requests, body=None, statuses=(200, 201), **names):
    return {
        request: [Case(need, request.split()[1].format(**names), body, statuses)]
        for request in requests
    }


COMPARE = [{**KEY, "exists": True}]
COMMIT = {"read_version": VERSION, "ops": [PUT]}
MATCHED = {**RANGE, "matching": {"where": [{"column": "_key", "op": "eq", "value": "a/none"}]}}
# The count of a write by a condition reveals values.
ROW_WRITES = [
    {"op": "delete", **MATCHED},
    {"op": "merge", **MATCHED, "value": "{}", "limit": 1},
    {"op": "patch", **MATCHED, "value": "[]"},
]
FAILPOINT = "/v1/debug/failpoints/{name}"

OPERATIONS = {
    **keys("raw", "/v1/raw"),
    **keys("kv", "/v1"),
    "POST /v1/batch": [
        *keys("kv", "/v1")["POST /v1/batch"],
        *(Case("kv:rw", "/v1/batch", {"ops": [write]}) for write in ROW_WRITES),
        Case("admin", "/v1/batch", {"ops": [{**ROW_WRITES[0], "prefix": "a"}]}),
    ],
    "POST /v1/raw/cas": [
        Case("raw:rw", "/v1/raw/cas", {**KEY, "previous_value": "1", "value": "2"})
    ],
    # Even a patch without a result reveals the value by its errors.
    "PATCH /v1/kv/{key}": [Case("kv:rw", "/v1/kv/a/k", [])],
    "POST /v1/kv/{key}": [Case("kv:w", "/v1/kv/a/", b"1"), Case("admin", "/v1/kv/z/", b"1")],
    "POST /v1/txn": [
        Case("kv:r", "/v1/txn", {"compare": [{**KEY, "path": "/n", "op": "is_null"}]}),
        Case("kv:rw", "/v1/txn", {"then": [{**PUT, "op": "merge", "value": "{}"}]}),
        Case("kv:w", "/v1/txn", {"then": [{"op": "insert", **RANGE, "value": "1"}]}),
        Case("kv:r", "/v1/txn", {"compare": COMPARE}),
        Case("kv:r", "/v1/txn", {"then": [{"op": "scan", **RANGE}, {"op": "count", **RANGE}]}),
        Case("kv:w", "/v1/txn", {"then": [PUT]}),
        Case("kv:rw", "/v1/txn", {"compare": COMPARE, "then": [PUT]}),
        Case("kv:r", "/v1/txn", {"compare": [{**RANGE, "exists": False}]}),
        Case("kv:r", "/v1/txn", {"compare": [{**MATCHED, "exists": False}]}),
        Case("admin", "/v1/txn", {"compare": [{"start": "a/", "exists": False}]}),
        *(Case("kv:rw", "/v1/txn", {"then": [write]}) for write in ROW_WRITES),
        Case("admin", "/v1/txn", {"then": [{**ROW_WRITES[1], "prefix": "a"}]}),
        # The branch that is not taken counts too.
        Case("admin", "/v1/txn", {"compare": COMPARE, "otherwise": [{"op": "get", "key": "z"}]}),
    ],
    "POST /v1/commit": [
        Case("kv:rw", "/v1/commit", COMMIT),
        Case("admin", "/v1/commit", {**COMMIT, "read_ranges": [{"prefix": "z"}]}),
    ],
    # The suite transactions checks the steps.
    "POST /v1/txns": [
        Case("token", "/v1/txns"),
        Case("kv:r", "/v1/txns", {"ops": [GET]}),
        Case("admin", "/v1/txns", {"reserve": [{"prefix": "z"}], "ends_with_connection": True}),
        Case("kv:w", "/v1/txns", {"ops": [PUT], "ends_with_connection": True}),
        Case("kv:rw", "/v1/txns", {"ops": [{**GET, "lock": True}], "ends_with_connection": True}),
    ],
    **rows(
        "token",
        *(f"POST /v1/txns/{{txn_id}}/{end}" for end in ("commit", "rollback", "keepalive")),
        statuses=INVALID,
        txn_id="-",
    ),
    "POST /v1/undo": [
        Case("kv:rw", "/v1/undo", {**RANGE, "version": VERSION}),
        Case("admin", "/v1/undo", {"start": "a/", "end": "z", "version": VERSION}),
    ],
    "GET /v1/debug/versions": [Case("kv:r", "/v1/debug/versions?key=a/k")],
    "GET /v1/watch": [
        Case("kv:r", "/v1/watch?prefix=a/&initial=true"),
        Case("kv:r", "/v1/watch?key=a/k"),
        Case("kv:r", "/v1/watch?or_key=a/k&or_prefix=a/m"),
        Case("admin", "/v1/watch?prefix=a/&or_key=a/k&or_key=z"),
        Case("admin", "/v1/watch"),
    ],
    "GET /v1/changes": [
        Case("kv:r", "/v1/changes?prefix=a/&wait_seconds=0"),
        Case("admin", "/v1/changes?key=a/k&or_prefix=z&wait_seconds=0"),
        Case("admin", "/v1/changes?start=a/&wait_seconds=0"),
    ],
    "GET /v1/query": [Case("kv:r", "/v1/query?prefix=a/&select=_key")],
    "POST /v1/query": [
        Case("kv:r", "/v1/query", {**RANGE, "aggregates": [{"op": "count"}]}),
        Case("admin", "/v1/query", {"start": "a/", "aggregates": [{"op": "count"}]}),
    ],
    "GET /v1/columns": [Case("kv:r", "/v1/columns?prefix=a/"), Case("admin", "/v1/columns")],
    "GET /v1/ranges": [Case("kv:r", "/v1/ranges?prefix=a/"), Case("admin", "/v1/ranges")],
    "POST /v1/sizes": [
        Case("kv:r", "/v1/sizes", {"space": "kv", "ranges": [RANGE]}),
        Case("raw:r", "/v1/sizes", {"ranges": [RANGE]}),
        Case("admin", "/v1/sizes", {"space": "kv", "ranges": [RANGE, {"prefix": "z"}]}),
    ],
    **rows("nothing", "GET /", "GET /livez", "GET /v1/limits"),
    **rows("nothing", "GET /openapi.yaml", "GET /openapi.json"),
    **rows("nothing", "GET /problems/{code}", code="unauthenticated"),
    "GET /readyz": [Case("nothing", "/readyz"), Case("monitor", "/readyz?verbose=true")],
    **rows("token", "GET /v1/version", "GET /v1/token"),
    **rows(
        "token", "GET /v1/txns/{txn_id}", "POST /v1/txns/{txn_id}", statuses=INVALID, txn_id="-"
    ),
    **rows("monitor", "GET /metrics", "GET /v1/stores"),
    **rows("monitor or backup", "GET /v1/status"),
    **rows("monitor or backup", "GET /v1/settings"),
    **rows("operator", "GET /v1/regions", "GET /v1/moves", "GET /v1/locks", "GET /v1/load"),
    **rows("operator", "GET /v1/requests", "GET /v1/slow-requests"),
    **rows("operator", "DELETE /v1/requests/{id}", statuses=(404,), id="1-0-0-0"),
    **rows("operator", "GET /v1/regions/{region_id}", region_id=1),
    **rows("operator", "PATCH /v1/settings", body={"history_seconds": 700}),
    **rows(
        "operator",
        "DELETE /v1/stores/{store_id}",
        "POST /v1/stores/{store_id}/drain",
        "DELETE /v1/stores/{store_id}/drain",
        statuses=(400, 404, 409),
        store_id=99,
    ),
    **rows(
        "operator",
        "PATCH /v1/stores/{store_id}",
        "POST /v1/regions/{region_id}/split",
        "POST /v1/regions/merge",
        "POST /v1/regions/{region_id}/move",
        "POST /v1/regions/{region_id}/transfer-leader",
        body={},
        statuses=(400, 404),
        store_id=99,
        region_id=99,
    ),
    "GET /v1/backup": [Case("backup", "/v1/backup?space=kv"), Case("backup", "/v1/backup")],
    **rows("backup", "GET /v1/backup/changes"),
    **rows("admin", "PUT /v1/restore", body=b"no backup\n", statuses=INVALID),
    **rows("monitor", "GET /v1/restores"),
    **rows("admin", "DELETE /v1/restores/{restore_id}", statuses=ABSENT, restore_id="none"),
    **rows("admin", "POST /v1/stores", body={}, statuses=INVALID),
    **rows("operator", "GET /v1/events", "GET /v1/debug/log", "GET /v1/debug/report"),
    **rows("operator", "PUT /v1/debug/log", body={}),
    "GET /v1/debug/profile": [Case("operator", "/v1/debug/profile?seconds=1")],
    **rows("admin", "GET /v1/debug/failpoints", "DELETE /v1/debug/failpoints"),
    **rows("admin", f"GET {FAILPOINT}", f"DELETE {FAILPOINT}", name="shard.read"),
    **rows("admin", f"PUT {FAILPOINT}", body={"actions": "off"}, name="shard.read"),
    **rows("operator or backup", "GET /v1/quotas"),
    **rows(
        "admin", "PUT /v1/quotas/{name}", body={"space": "kv", "prefix": "~", "bytes": 1}, name="q"
    ),
    **rows("admin", "DELETE /v1/quotas/{name}", statuses=ABSENT, name="none"),
    **rows("operator or backup", "GET /v1/indexes"),
    **rows("operator", "GET /v1/indexes/{name}", statuses=ABSENT, name="none"),
    **rows(
        "admin",
        "PUT /v1/indexes/{name}",
        body={"prefix": "~", "columns": [{"name": "n", "type": "int64"}]},
        name="i",
    ),
    **rows("admin", "DELETE /v1/indexes/{name}", statuses=ABSENT, name="none"),
    **rows("backup", "GET /v1/tokens"),
    **rows("admin", "GET /v1/tokens/{name}", name="admin"),
    **rows("admin", "PUT /v1/tokens/{name}", body={"role": "monitor"}, name="another"),
    **rows("admin", "DELETE /v1/tokens/{name}", statuses=ABSENT, name="none"),
}
