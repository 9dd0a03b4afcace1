# What openapi.yaml says only in prose, because flat OpenAPI 3.0.3 has no way to say it.
#
# Schemathesis takes a request for valid if the schemas allow it, and for invalid if not. Each rule
# here names a request for which the prose decides otherwise; a failure that none of them excuses
# fails the run. The rules look at the request alone, never at the answer's words.
import os
import re
import sys
import urllib.request

import schemathesis

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import absent_stores  # noqa: E402
import index_definitions  # noqa: E402, F401
from json_rules import judge_creation, judge_member, judge_patch, judge_prefix  # noqa: E402
from matching_rules import judge_range_comparison, judge_row_writes, names_rows  # noqa: E402
from operation_fields import (  # noqa: E402
    ADDRESS, BODIES, BOUNDS, CONDITIONS, KEY_BYTES, KV, LISTS, OWN_TAG, QUERIES, RAW, READS_ONLY,
    RULE, PATCHES, STEPS, STEP_PARAMETERS, STEP_PATHS, TAGS, VALUES, VALUE_BYTES, is_version, plain)
from placement_rules import judge_placement  # noqa: E402
from query_samples import QUERY_PATHS, is_sample, repaired_query  # noqa: E402
from repairs import repaired, repaired_undo, repaired_lists, repaired_rule  # noqa: E402
from twins import Wrong, decoded, without_nulls  # noqa: E402

MATCHING = '{"columns":[{"name":"n","type":"int64"}],"where":[{"column":"n","op":"not_null"}]}'


def writes(batch):
    return any(op.get("op") not in ("get", "scan", "count") for op in batch.get("ops", []))


def judge_rule(query):
    if "max_staleness_seconds" in query and query.get("consistency") != "stale":
        raise Wrong("a bound on staleness goes with a stale read")
    if query.get("replica") == "follower":
        raise Wrong("a node that is alone has no follower")
    if query.get("min_version", "0") != "0" or "at" in query:
        raise Wrong("a version is one that an answer told")
    if "timeout_ms" in query:
        raise Wrong("a time that is too short is over")


def judge(space, op, raw, conditions=()):
    """Raises Wrong if fields that keep to their schema do not go together in `op`."""
    names = {plain(name) for name in raw} - {"op", "encoding", "pretty"} - RULE
    if names - space[op]:
        raise Wrong("a field goes with its op")
    fields = decoded(raw)
    for name in ("key", *BOUNDS):
        if len(fields.get(name, b"")) > KEY_BYTES:
            raise Wrong("keys and bounds are limited in bytes")
    if "key" in space[op] and not fields.get("key"):
        raise Wrong("a key is needed and not empty")
    if len(fields.get("value", b"")) > VALUE_BYTES:
        raise Wrong("values are limited in bytes")
    if op in ("scan", "delete_range"):
        judge_range(op, fields)
    if op in PATCHES:
        judge_patch(op, raw.get("value_json"))
        judge_creation(fields)
    if op == "insert":
        judge_prefix(fields.get("prefix", b""))
    if op in ("put", "insert") and "value" not in fields:
        raise Wrong("a put needs a value")
    if op == "cas":
        if ("previous_value" in fields) == fields.get("previous_absent", False):
            raise Wrong("a cas says what must be there")
        if ("value" in fields) == fields.get("delete", False):
            raise Wrong("a cas puts or deletes")
        if fields.get("delete") and "ttl_seconds" in fields:
            raise Wrong("what is deleted does not expire")
    if op == "touch" and ("ttl_seconds" in fields) == fields.get("persist", False):
        raise Wrong("a touch says until when, or for ever")
    judge_conditions(fields, conditions)


def judge_undo(raw):
    fields = decoded(raw)
    if "key" in fields:
        if not 0 < len(fields["key"]) <= KEY_BYTES:
            raise Wrong("a key is not empty and limited in bytes")
        if fields.keys() & {*BOUNDS, "all"}:
            raise Wrong("a key, or bounds, or all")
    else:
        if any(len(fields.get(name, b"")) > KEY_BYTES for name in BOUNDS):
            raise Wrong("bounds are limited in bytes")
        judge_range("delete_range", fields)
    if ("version" in fields) == ("time" in fields):
        raise Wrong("a version or a time")
    if "time" in fields or fields.get("version") != "0":
        raise Wrong("a version is one that an answer told, and a time is over")
    if fields.get("until", "0") != "0":
        raise Wrong("a version is one that an answer told")


def judge_changes(query: dict[str, object]) -> None:
    further = {name: query[name] for name in query if name.startswith("or_")}
    for name, texts in further.items():
        for text in texts if isinstance(texts, list) else [texts]:
            judge_changes({name.removeprefix("or_"): text})
    fields = decoded({name: query[name] for name in query if name not in further})
    if any(len(fields.get(name, b"")) > KEY_BYTES for name in ("key", *BOUNDS)):
        raise Wrong("keys and bounds are limited in bytes")
    if "key" in fields and (not fields["key"] or fields.keys() & {*BOUNDS}):
        raise Wrong("a key that is not empty, or bounds")
    judge_range("scan", fields)
    if fields.get("end") and fields.get("start") == fields["end"]:
        raise Wrong("a watched range is not empty")
    if query.get("matching", MATCHING) != MATCHING:
        raise Wrong("matching has the conditions of a query in JSON")
    if "since" in fields:
        raise Wrong("a version is one that an answer told")


def judge_comparison(space, raw):
    if names_rows(raw):
        return judge_range_comparison(space, raw)
    fields = decoded(raw)
    if not 0 < len(fields.get("key", b"")) <= KEY_BYTES:
        raise Wrong("a key is needed, not empty, and limited in bytes")
    if raw.keys() & {"path", "op", "value_json"}:
        return judge_member(raw)
    if len(fields.keys() & {*CONDITIONS}) != 1:
        raise Wrong("a comparison is with one thing")
    if not is_version(fields.get("version", "0")):
        raise Wrong("a version is one that an answer told")
    if len(fields.get("value", fields.get("not_equal", b""))) > VALUE_BYTES:
        raise Wrong("values are limited in bytes")


def judge_lists(space, names, body):
    ops = [op for name in names for op in body.get(name, [])]
    if not ops and not body.get("compare"):
        raise Wrong("at least one operation or comparison")
    if any(op["op"] not in space for op in ops) or (space is KV and "compare" in body):
        raise Wrong("an op goes with its space, and a batch compares only as a step")
    for op in judge_row_writes(space, names, body):
        judge(space, op["op"], op)
    for comparison in body.get("compare", []):
        judge_comparison(space, comparison)
    for read in body.get("read_keys", []):
        judge({"get": {"key"}}, "get", read)
    for read in body.get("read_ranges", []):
        judge_range("scan", decoded(read))
    if str(body.get("read_version", "0")) != "0":
        raise Wrong("a version is one that an answer told")


def judge_range(op, fields):
    bounds = [name for name in BOUNDS if name in fields]
    if "prefix" in bounds and len(bounds) > 1:
        raise Wrong("a prefix, or start and end")
    if fields.get("end") and fields.get("start", b"") > fields["end"]:
        raise Wrong("the start lies before the end")
    if fields.get("cursor", "") != "":
        raise Wrong("a cursor is the node's own, and its bounds too")
    if fields.get("stream") is True and "limit" in fields:
        raise Wrong("a stream has the whole range")
    if fields.get("delimiter") == b"":
        raise Wrong("a delimiter is not empty")
    if op == "delete_range" and fields.get("all", False) == bool(bounds):
        raise Wrong("a bound, or all")
    if op == "delete_range" and bounds and not any(fields[name] for name in bounds):
        raise Wrong("a bound that is not empty")


def judge_conditions(fields, conditions):
    if "if_etag" in fields and not OWN_TAG.fullmatch(str(fields["if_etag"])):
        raise Wrong("an etag is one that the node gave")
    if fields.get("if_version", "*") != "*" and not is_version(str(fields["if_version"])):
        raise Wrong("a version is one that an answer told")
    named = fields.keys() & {"if_etag", "if_version"}
    if named and fields.get("if_absent"):
        raise Wrong("what must be there, or if_absent")
    if conditions and (named or fields.get("if_absent")):
        raise Wrong("a condition in a field or in the header, not both")


def judge_value(method, key, body):
    # Schemathesis may hand out the key already encoded; it is then only longer.
    if len(encoded := key.encode(errors="surrogatepass")) > KEY_BYTES:
        raise Wrong("keys are limited in bytes")
    if key in (".", ".."):
        raise Wrong("clients resolve dot segments before they send")
    if method == "POST":
        judge_prefix(encoded.replace(b"%2F", b"/"))
    if method == "PATCH" and not isinstance(body, dict):
        judge_patch("patch", body)


def broken_rule(case):
    """What is wrong with a request that keeps to its schemas; None if nothing is."""
    where = (case.method.upper(), case.path)
    conditions = [
        value for name, value in (case.headers or {}).items()
        if name.lower() in ("if-match", "if-none-match")]
    query = {
        name: value == "true" if value in ("true", "false") else value
        for name, value in (case.query or {}).items()}
    try:
        judge_rule(query)
        if query.keys() & (STEP_PARAMETERS if case.path in STEP_PATHS else {"after", "stored"}):
            raise Wrong("the id of a step, and the place of an archive, come from the node")
        if case.path == "/v1/txns" and isinstance(case.body, dict):
            if keys := {name: case.body[name] for name in case.body.keys() & {"key", "key_base64"}}:
                judge(RAW, "get", keys)
        for value in conditions:
            if not TAGS.fullmatch(str(value)) or not str(value).strip(" ,\t"):
                raise Wrong("an entity tag is written as RFC 9110 writes it")
        if query.get("state_lock") or "ID" in query:
            raise Wrong("a lock of Terraform has its own key and body, and no other options")
        if where[1] in VALUES:
            judge_value(where[0], str(case.path_parameters["key"]), case.body)
        if where == ("PATCH", "/v1/kv/{key}"):
            judge_creation(query)
        if where in QUERIES:
            judge(*QUERIES[where], query, conditions)
        if where in BODIES and isinstance(case.body, dict):
            judge(*BODIES[where], case.body, conditions)
        if case.path in QUERY_PATHS:
            fields = without_nulls(case.body) if isinstance(case.body, dict) else query
            if not is_sample(case, fields):
                raise Wrong("the names, types and constants of a query go together")
            judge(RAW, "scan", {name: fields[name] for name in fields if name.startswith(BOUNDS)})
        if case.path == "/v1/undo" and isinstance(case.body, dict):
            judge_undo(case.body)
        if isinstance(case.body, dict):
            judge_placement(case)
        if case.path in ("/v1/sizes", "/v1/txns") and isinstance(case.body, dict):
            for bounds in map(decoded, case.body.get("ranges") or case.body.get("reserve") or []):
                judge_range("scan", bounds)
                if any(len(bound) > KEY_BYTES for bound in bounds.values()):
                    raise Wrong("bounds are limited in bytes")
        if case.path == "/v1/regions":
            judge_range("scan", query)
            if keys := {name: query[name] for name in query.keys() & {"key", "key_base64"}}:
                judge(RAW, "get", keys)
        if case.path == "/v1/changes":
            judge_changes(query)
        if case.path.endswith(("events", "requests")) and query.keys() & {"since", "until"}:
            raise Wrong("a time has the form of RFC 3339")
        if case.path == "/v1/version" and query.keys() & {"time", "age_seconds"}:
            raise Wrong("a time that is over, or an age")
        if where in LISTS and isinstance(case.body, dict):
            judge_lists(*LISTS[where], case.body)
            if writes(case.body) and READS_ONLY & set(query):
                raise Wrong("who answers and how fresh goes with reads only")
        if case.path == "/v1/batch" and "replica" in query:
            raise Wrong("a versioned batch on a replica names its version")
    except Wrong as wrong:
        return str(wrong)
    return None


@schemathesis.hook
def map_case(context, case):
    if case.meta is None or case.meta.generation.mode is not schemathesis.GenerationMode.POSITIVE:
        return case
    where = (case.method.upper(), case.path)
    conditions = []
    for name in list(case.headers or {}):
        if name.lower() in ("if-match", "if-none-match"):
            if TAGS.fullmatch(str(case.headers[name])):
                conditions.append(case.headers[name])
            else:
                del case.headers[name]
    if case.query:
        case.query = repaired_rule(case.query)
        case.query = {k: v for k, v in case.query.items() if k not in ("state_lock", "ID")}
        if case.path in STEP_PATHS:
            case.query = {k: v for k, v in case.query.items() if k not in STEP_PARAMETERS}
    if where == ("POST", "/v1/kv/{key}"):
        case.path_parameters = {"key": f"{case.path_parameters['key']}%2F"}
    if where == ("PATCH", "/v1/kv/{key}") and not isinstance(case.body, dict):
        case.body = STEPS
    if where == ("PATCH", "/v1/kv/{key}") and "ttl_seconds" in (case.query or {}):
        case.query = case.query | {"create": "true"}
    if where in QUERIES:
        case.query = repaired(*QUERIES[where], case.query or {}, conditions)
    if where in BODIES and isinstance(case.body, dict):
        case.body = repaired(*BODIES[where], case.body, conditions)
    if case.path == "/v1/undo" and isinstance(case.body, dict):
        case.body = repaired_undo(case.body)
    if case.path in QUERY_PATHS:
        repaired_query(case)
    if "matching" in (case.query or {}):
        case.query = case.query | {"matching": MATCHING}
    if case.path == "/v1/version" and "time" in (case.query or {}):
        case.query = case.query | {"time": "2000-01-01T00:00:00Z"}
        case.query.pop("age_seconds", None)
    if where in LISTS and isinstance(case.body, dict):
        case.body = repaired_lists(*LISTS[where], case.body)
        if writes(case.body) or case.path == "/v1/batch":
            case.query = {k: v for k, v in (case.query or {}).items() if k not in READS_ONLY}
    return case


@schemathesis.hook
def before_call(context, case, kwargs):
    """Examples, and requests that are wrong elsewhere, do not pass map_case."""
    if case.path == "/v1/changes":
        # Nothing would end the wait. A wait that is refused stays as it is.
        wait = str((case.query or {}).get("wait_seconds", 30))
        if re.fullmatch(r"\d+(\.0+)?", wait) and float(wait) <= 600:
            case.query = (case.query or {}) | {"wait_seconds": 0}
    if case.path == "/v1/stores" and isinstance(case.body, dict):
        if ADDRESS.fullmatch(str(case.body.get("address"))):
            # The node connects to a joining store, so the address is a closed loopback port.
            case.body = case.body | {"address": "http://127.0.0.1:9"}


@schemathesis.hook
def after_call(context, case, response):
    absent_stores.note(case, response)
    if case.path == "/v1/txns" and response.status_code == 201:
        # Later requests would wait for its locks.
        url = f"{response.request.url.partition('?')[0]}/{response.json()['txn_id']}/rollback"
        urllib.request.urlopen(urllib.request.Request(url, method="POST")).close()


def is_valid_without_nulls(case):
    """Whether all that is wrong is members that are null: they count as left out."""
    wrong = {
        place.value for place, part in case.meta.components.items()
        if part.mode is schemathesis.GenerationMode.NEGATIVE}
    body = case.operation.get_body_for_media_type(case.media_type)
    rest = without_nulls(case.body)
    return wrong == {"body"} and rest != case.body and body.is_valid(rest)


@schemathesis.hook
def filter_failure(context, failure, case, response):
    """False drops the failure."""
    name = type(failure).__name__
    if name == "RejectedPositiveData" and case.path.startswith("/v1/txns/{txn_id}"):
        # An id is one that the node gave.
        return response.status_code != 400
    if name == "RejectedPositiveData" and response.status_code == 422:
        # Whether the Idempotency-Key was used before.
        return False
    if name == "RejectedPositiveData" and response.status_code == 409 and "commit" in case.path:
        # The same: whether another client has written the key since.
        return False
    if name == "RejectedPositiveData" and response.status_code == 409 and case.path in VALUES:
        # The same: whether this id holds the lock, or the value suits the patch.
        return "ID" not in (case.query or {}) and case.method.upper() != "PATCH"
    if name == "RejectedPositiveData" and "other keys begin with it" in response.text:
        # The same: whether the key of a DELETE is only the name of a folder.
        return False
    if name == "RejectedPositiveData" and response.status_code in (412, 416):
        # Whether a condition holds is a matter of what is stored, not of the request.
        return False
    if name == "RejectedPositiveData" and response.status_code == 410:
        # So is whether the history reaches back to the state that a request names.
        return case.path not in ("/v1/version", "/v1/commit", "/v1/undo", "/v1/changes")
    if name == "RejectedPositiveData" and response.status_code in (400, 404, 405, 413):
        return broken_rule(case) is None
    if name == "ServerError" and response.status_code == 504 and re.search("merge|move", case.path):
        # It has waited for a move to a store that never starts, which is given up after 30 seconds.
        return not (absent_stores.joined and response.json()["code"] == "outcome_unknown")
    if name == "ResponseTimeExceeded" and re.search("merge|move", case.path):
        # The same wait.
        return not absent_stores.joined
    if name == "ServerError" and response.status_code == 504:
        # The request has asked for it, with a time that is too short.
        return not re.fullmatch(r"\d{1,3}", str((case.query or {}).get("timeout_ms")))
    if name == "ServerError" and "safe_to_stop" in (case.query or {}):
        # A single node cannot be spared.
        return response.json()["code"] != "store_needed"
    if name == "ServerError" and absent_stores.explain(case, response):
        return False
    if name == "JsonSchemaError" and case.path == "/openapi.yaml":
        # It is described as the bytes it is, which clients get; schemathesis reads the YAML.
        return not isinstance(failure.instance, dict)
    if name in ("MalformedJson", "JsonSchemaError") and case.operation.label == "GET /v1/query":
        # Lines of JSON are described as bytes. check_exchanges.py checks them.
        return response.status_code != 200
    if name == "UndefinedContentType" and case.path == "/v1/scan":
        # Generators take one media type, so a stream is prose. check_exchanges.py checks its lines.
        return (case.query or {}).get("stream") not in (True, "true")
    if name in ("UndefinedContentType", "MalformedJson", "JsonSchemaError") and case.path in VALUES:
        # The same for a value, whose type the request chooses.
        return "type" not in (case.query or {}) or response.status_code >= 300
    if name == "AcceptedNegativeData" and case.path in VALUES:
        # "Missing body": the client says Content-Length: 0 then, which is the empty value.
        return not (case.method.upper() in ("PUT", "POST") and not response.request.body)
    if name == "AcceptedNegativeData" and response.status_code == 413:
        # A list that is too long is refused, in a way that schemathesis does not count.
        return False
    if name == "AcceptedNegativeData" and response.request.body in (b"null", "null"):
        # Generated clients send null for an optional body, which therefore counts as left out.
        return case.path not in ("/v1/txns", "/v1/txns/{txn_id}/commit")
    if name == "AcceptedNegativeData" and isinstance(case.body, dict):
        return not is_valid_without_nulls(case)
    return True
