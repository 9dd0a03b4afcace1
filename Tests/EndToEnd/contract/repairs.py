# Random requests, changed so that openapi.yaml's prose allows them as well.
import base64

from matching_rules import is_alone, is_row_write, names_rows
from operation_fields import (
    BOUNDS, CONDITIONS, KV, OPS, OWN_TAG, PATCHES, RAW, ROW_FILTER, ROW_WRITES, RULE, STEPS, TWINS,
    TXN, is_version, plain)


def repaired(space, op, raw, conditions=()):
    """The fields, less what does not go together: so that valid requests are valid by the prose too
    and what they do is tried, not only how they are refused."""
    fields = {
        name: value for name, value in raw.items()
        if plain(name) in space[op] | {"op", "encoding", "pretty"} | RULE}
    fields.pop("cursor", None)
    if fields.get("stream") in (True, "true"):
        fields.pop("limit", None)
    repair_twins(fields)
    here = {plain(name) for name in fields}
    if "key" in space[op] and "key" not in here:
        fields["key"] = "k"
    if op in PATCHES:
        patch = STEPS if op == "patch" else fields.get("value_json", {})
        without(fields, "value")
        fields["value_json"] = patch if op == "patch" or isinstance(patch, dict) else {}
        if "ttl_seconds" in fields:
            fields["create"] = True
    if op == "insert":
        fields.pop("prefix_base64", None)
        fields["prefix"] = fields.get("prefix", "") + "/"
    if op in ("put", "insert") and "value" not in here:
        fields["value"] = ""
    if op == "cas":
        fields["previous_absent"] = "previous_value" not in here
        fields["delete"] = "value" not in here
        if fields["delete"]:
            fields.pop("ttl_seconds", None)
    if op == "touch":
        fields["persist"] = "ttl_seconds" not in here
    if "prefix" in here:
        without(fields, "start", "end")
    if op == "delete_range":
        fields["all"] = not any(
            fields.get(name) for name in fields if plain(name) in BOUNDS)
        if fields["all"]:
            without(fields, *BOUNDS)
    if not OWN_TAG.fullmatch(str(fields.get("if_etag", "*"))):
        fields["if_etag"] = "*"
    if not is_version(str(fields.get("if_version", "0"))):
        fields["if_version"] = "*"
    if "if_etag" in fields or "if_version" in fields or conditions:
        fields.pop("if_absent", None)
    if conditions:
        without(fields, "if_etag", "if_version")
    return fields


def repair_twins(fields):
    if (embedded := fields.pop("value_json", None)) is not None:
        without(fields, "value")
        fields["value_json"] = embedded
    for name in TWINS:
        if name in fields:
            fields.pop(f"{name}_base64", None)
        elif f"{name}_base64" in fields:
            data = str(fields[f"{name}_base64"]).encode(errors="replace")
            fields[f"{name}_base64"] = base64.urlsafe_b64encode(data).decode()


def repaired_undo(raw):
    fields = dict(raw)
    repair_twins(fields)
    if fields.get("key") or fields.get("key_base64"):
        without(fields, *BOUNDS, "all")
    else:
        fields = repaired(RAW, "delete_range", fields)
    fields.pop("time", None)
    fields["version"] = "0"
    if "until" in raw:
        fields["until"] = "0"
    return fields


def repaired_rows(op, raw, names):
    fields = repaired({op: names}, op, raw)
    if not any(fields[name] for name in fields if plain(name) in BOUNDS):
        without(fields, *BOUNDS)
        fields["prefix"] = "k"
    return fields | ({"matching": ROW_FILTER} if "matching" in raw else {})


def repaired_operation(space, raw, is_first, may_have_limit):
    if "matching" not in raw or not is_row_write(space, raw) or not is_first:
        return repaired(space, raw["op"], raw)
    fields = repaired_rows(raw["op"], raw, ROW_WRITES[raw["op"]])
    if "limit" not in fields or not may_have_limit:
        without(fields, "limit", "return_entry", "return_previous")
    return fields


def repaired_comparison(space, raw):
    if space is TXN and names_rows(raw) and not raw.keys() & {"key", "key_base64"}:
        bounds = {name: raw[name] for name in raw if name != "op"}
        return repaired_rows("compare", bounds, {*BOUNDS}) | {"exists": False}
    fields = {"key": "k"} | raw if "key_base64" not in raw else dict(raw)
    without(fields, *BOUNDS, "matching")
    repair_twins(fields)
    if fields.keys() & {"path", "op", "value_json"}:
        op, value = fields.get("op", "eq"), fields.get("value_json", 1)
        without(fields, *CONDITIONS)
        if not op.endswith("null"):
            fields["value_json"] = value if op in ("eq", "ne") else 1
        return fields | {"path": "/n", "op": op}
    given = [name for name in CONDITIONS if name in fields or f"{name}_base64" in fields]
    without(fields, *given[1:])
    if not given:
        fields["exists"] = False
    if not is_version(fields.get("version", "0")):
        fields["version"] = "0"
    return fields


def repaired_lists(space, names, body):
    """A put in place of an op that the space does not have."""
    body = {name: body[name] for name in body if name != "compare" or space is not KV}
    is_batch = space is KV
    for name in names:
        if name in body:
            ops = [op if op["op"] in space else op | {"op": "put"} for op in body[name][:OPS]]
            body[name] = [
                repaired_operation(space, op, is_batch or index == 0, is_batch or is_alone(body))
                for index, op in enumerate(ops)]
    if not any(body.get(name) for name in names):
        body[names[0]] = [{"op": "delete", "key": "k"}]
    if "read_version" in body:
        body["read_version"] = "0"
        body["read_keys"] = [
            repaired({"get": {"key"}}, "get", read) for read in body.get("read_keys", [])[:OPS]]
        body["read_ranges"] = [
            repaired({"scan": {*BOUNDS}}, "scan", read)
            for read in body.get("read_ranges", [])[:OPS]]
    if "compare" in body:
        body["compare"] = [repaired_comparison(space, each) for each in body["compare"][:OPS]]
    return body


def without(fields, *names):
    for name in names:
        for suffix in ("", "_base64", "_json"):
            fields.pop(name + suffix, None)


def repaired_rule(query):
    """So that a lone node can answer it."""
    query = dict(query)
    query.pop("at", None)
    if query.get("consistency") != "stale":
        query.pop("max_staleness_seconds", None)
    if query.get("replica") == "follower":
        query["replica"] = "any"
    if "min_version" in query:
        query["min_version"] = "0"
    if "timeout_ms" in query:
        query["timeout_ms"] = 30_000
    return query
