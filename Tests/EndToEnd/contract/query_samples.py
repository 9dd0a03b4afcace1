# Random text is almost never a query, so schemathesis_hooks.py replaces the parts of a valid
# request by those of a sample. The bounds stay random.
from operation_fields import BOUNDS, RAW
from repairs import repaired

QUERY_PATHS = ("/v1/query", "/v1/columns", "/v1/ranges")
PARTS = {"columns", "select", "where", "group_by", "aggregates", "limit", "cursor", "at"}
PARTS |= {"where_any", "order_by", "index", "paged"}
SAMPLES = {
    "GET": [
        {"columns": "a:json,b:int64", "where": ["b.is_null"], "limit": 5, "index": "none"},
        {"columns": "a:text", "where_any": ["a.contains.x"], "order_by": "a.desc", "limit": 5},
        {"columns": "a:text", "group_by": "a", "aggregates": "count,max._version"}],
    "POST": [
        {"columns": [{"name": "_key", "type": "bytes"}], "select": ["_version", "_key"]},
        {"columns": [{"name": "a", "type": "int64"}], "order_by": [{"column": "a"}], "limit": 5,
         "where_any": [{"column": "a", "op": "is_null"}], "paged": True},
        {"columns": [{"name": "a", "type": "int64"}], "aggregates": [{"op": "sum", "column": "a"}],
         "where": [{"column": "a", "op": "in", "values": ["1", "2"]}]}]}


def is_sample(case, fields):
    parts = {name: fields[name] for name in fields.keys() & PARTS}
    return case.path != "/v1/query" or parts in SAMPLES.get(case.method.upper(), [])


def repaired_query(case):
    has_body = isinstance(case.body, dict)
    fields = case.body if has_body else case.query or {}
    bounds = {name: value for name, value in fields.items() if name.startswith(BOUNDS)}
    rest = {name: fields[name] for name in fields.keys() - PARTS - bounds.keys()}
    if case.path == "/v1/query":
        rest |= SAMPLES["POST" if has_body else "GET"][len(fields) % 3]
    setattr(case, "body" if has_body else "query", repaired(RAW, "scan", bounds, []) | rest)
