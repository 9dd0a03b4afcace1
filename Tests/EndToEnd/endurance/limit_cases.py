"""Requests at and around the limits of docs/reference/limits.md, for limits.py.

A case receives a `Trial`, sends requests through it, and states which responses are correct. Cases
may run in any order: they change no value of the fixture, and other writes go to `draft/`.
"""

import gzip

from harness import MIB, encode, require, target

SPACES = ["/v1/raw", "/v1"]
# Regions begin in the middle of each part of the fixture.
SPLITS = ["draft/m", "folders/0500", "many/06000/"]
JSON = {"Content-Type": "application/json"}
TOO_LARGE = "request_too_large"


def put(key, value=""):
    return {"op": "put", "key": key, "value": value}


def draft(number, size=0):
    """A key that alternates between two regions."""
    return f"draft/{'az'[number % 2]}/{number:06}".ljust(size, "k")


def fill(node, space, ops, per_request):
    for start in range(0, len(ops), per_request):
        result = node.succeed("POST", f"{space}/batch", {"ops": ops[start : start + per_request]})
        require(result["failed"] == 0, f"{result['failed']} writes of the fixture failed")


def load_fixture(node, limits):
    """More keys than a page has, 4 MiB of folder names, and more values than a response takes."""
    for space in SPACES:
        fill(node, space, [put(f"many/{number:05}/key") for number in range(12_000)], 1000)
        names = (
            f"folders/{number:04}".ljust(limits["key_bytes"] - 2, "f") for number in range(1100)
        )
        fill(node, space, [put(f"{name}/k") for name in names], 100)
        fill(node, space, [put(f"big/{n}", "v" * limits["value_bytes"]) for n in range(5)], 1)
        fill(node, space, [put(f"bulk/{n:02}", "v" * 400_000) for n in range(50)], 5)


def keys(trial):
    for space in SPACES:
        for size, refusal in trial.around("key_bytes", "key_too_large"):
            key = draft(size, size)
            trial.expect(refusal, "PUT", f"{space}/kv/{key}", b"value")
            trial.expect(refusal, "GET", target(f"{space}/entry", key=key))
            trial.expect(refusal, "PUT", f"{space}/entry", {"key": key, "value": ""})
            trial.send("GET", target(f"{space}/scan", prefix=key, delimiter=key, start=key))
            trial.send("POST", f"{space}/delete-range", {"prefix": key})
        trial.expect("key_empty", "PUT", f"{space}/entry", {"key": "", "value": ""})


def values(trial):
    for space in SPACES:
        for size, refusal in trial.around("value_bytes", "value_too_large"):
            key = trial.new_key()
            trial.expect(refusal, "PUT", f"{space}/kv/{key}", b"\xff" * size)
            found = trial.expect(refusal and "key_not_found", "GET", f"{space}/kv/{key}")
            require(refusal or found.body == b"\xff" * size, "the value has changed")
            trial.send("GET", target(f"{space}/entry", key=key))
            trial.expect(None, "DELETE", f"{space}/kv/{key}?return_previous=true")


def bodies(trial):
    path, name = trial.random.choice(
        [("/v1/raw/batch", "ops"), ("/v1/batch", "ops"), ("/v1/txn", "then")]
    )
    for size, refusal in trial.around("body_bytes", TOO_LARGE)[1:]:
        written = [trial.new_key() for _ in range(4)]
        # Random, because a body may expand only to 64 times its compressed size.
        value = trial.random.randbytes(size // 8 - 50).hex()
        body = encode({name: [put(key, value) for key in written]}).ljust(size)
        if trial.random.random() < 0.5:
            trial.expect(refusal, "POST", path, body, JSON)
        else:
            headers = {**JSON, "Content-Encoding": "gzip"}
            trial.expect(refusal, "POST", path, gzip.compress(body, 1), headers)
        space = "/v1/raw" if "raw" in path else "/v1"
        count = trial.expect(None, "GET", target(f"{space}/count", prefix=written[0])).json()
        require(count["count"] == (0 if refusal else 1), f"{path} has written {count}")


def heads(trial):
    for size, refusal in trial.around("url_bytes", "target_too_long"):
        response = trial.send("GET", "/v1/entry?key=".ljust(size, "k"))
        require(response.code == (refusal or "key_too_large"), f"a URL of {size}: {response}")
    # The client adds Host, Accept-Encoding and Request-Timeout.
    for count, refusal in trial.around("header_fields", "headers_too_large"):
        trial.expect(refusal, "GET", "/v1/version", None, {f"X-{n}": "1" for n in range(count - 3)})
    for change, refusal in (-200, None), (1, "headers_too_large"):
        filler = {"X-Filler": "x" * (trial.limits["header_bytes"] + change)}
        trial.expect(refusal, "GET", "/v1/version", None, filler)
    for depth in (*(size for size, _ in trial.around("json_depth", None)), 100_000):
        body = b'{"then":' + b"[" * (depth - 1) + b"]" * (depth - 1) + b"}"
        require(trial.send("POST", "/v1/txn", body, JSON).status == 400, f"a depth of {depth}")
    # The list is one of the values.
    for count, refusal in trial.around("json_values", TOO_LARGE):
        body = b'{"prefix":[' + b"1," * (count - 2) + b"1]}"
        trial.expect(refusal or "invalid_argument", "POST", "/v1/query", body, JSON)


def numbers(trial):
    invalid = "invalid_argument"
    for space in SPACES:
        for seconds, refusal in [*trial.around("ttl_seconds", invalid), (1 << 64, invalid)]:
            trial.expect(refusal, "PUT", f"{space}/kv/{trial.new_key()}?ttl_seconds={seconds}", b"")
        key = trial.new_key()
        for delta, refusal in ((1 << 63) - 1, None), (1, "number_overflow"), (-(1 << 63), None):
            trial.expect(refusal, "POST", f"{space}/increment", {"key": key, "delta": delta})
    for seconds, _ in trial.around("request_timeout_seconds", None):
        trial.send("GET", "/v1/version", None, {"Request-Timeout": str(seconds)})
    for seconds, refusal in (59, invalid), (2_592_001, invalid), (2_592_000, None), (600, None):
        trial.expect(refusal, "PATCH", "/v1/settings", {"history_seconds": seconds})
    for limit, refusal in (500, None), (501, invalid):
        trial.expect(refusal, "GET", f"/v1/locks?limit={limit}")
        trial.expect(refusal, "GET", f"/v1/debug/versions?key=big/0&limit={limit}")
    for number in 0, 1, (1 << 63) - 1, 1 << 63, (1 << 64) - 1, 1 << 64:
        trial.send("GET", f"/v1/kv/many/00000/key?at={number}")
        trial.send("GET", f"/v1/version?age_seconds={number}")
        trial.send("GET", f"/v1/raw/kv/many/00000/key?replica=any&min_version={number}")
        trial.send("POST", "/v1/commit", {"read_version": str(number), "ops": [put(draft(0))]})


def idempotency_keys(trial):
    for size, refusal in (255, None), (256, "invalid_argument"):
        headers = {"Idempotency-Key": f"{trial.random.getrandbits(64)}".ljust(size, "k")}
        trial.expect(refusal, "POST", "/v1/txn", {"then": [put(draft(0)), put(draft(1))]}, headers)
    for size, refusal in (60 << 10, None), (64 << 10, "answer_too_large"):
        key = trial.new_key()
        trial.expect(None, "PUT", f"/v1/kv/{key}", b"v" * size)
        body = {"then": [{"op": "get", "key": key}, put(draft(0)), put(draft(1))]}
        trial.expect(refusal, "POST", "/v1/txn", body, trial.idempotency_key())


def pages(trial):
    for space in SPACES:
        for limit, refusal in trial.around("page_entries", "invalid_argument"):
            page = trial.expect(refusal, "GET", f"{space}/scan?prefix=many/&limit={limit}").json()
            require(refusal or 0 < len(page["entries"]) <= limit, f"a wrong page of {limit}")
        for reverse in "true", "false":
            # Each folder is a seek, which may read from disk.
            query = f"prefix=many/&delimiter=/&reverse={reverse}&limit=10000"
            trial.hurry("GET", f"{space}/scan?{query}")
        for query in "prefix=big/", "prefix=bulk/", "prefix=folders/&delimiter=/":
            page = trial.expect(None, "GET", f"{space}/scan?{query}&limit=10000").json()
            sizes = [len(entry["key"]) + len(entry["value"]) for entry in page["entries"]]
            sizes += [len(folder["prefix"]) for folder in page.get("common_prefixes", [])]
            # The entry that reaches the limit still belongs to the page.
            require(sum(sizes[:-1]) <= trial.limits["page_bytes"], f"{query}: {sum(sizes)} bytes")
            trial.expect(None, "GET", target(f"{space}/scan", cursor=page["next_cursor"]))


def lists(trial):
    for count, refusal in trial.around("batch_operations", TOO_LARGE)[1:]:
        puts = [put(draft(number)) for number in range(count)]
        checks = [{"key": f"many/{number:05}/key", "exists": True} for number in range(count)]
        for space in SPACES:
            trial.expect(refusal, "POST", f"{space}/batch", {"ops": puts})
        trial.expect(
            refusal, "POST", "/v1/txn", {"compare": checks, "then": puts, "otherwise": puts}
        )
        body = {
            "read_version": trial.version(),
            "ops": puts,
            "read_keys": [{"key": check["key"]} for check in checks],
            "read_ranges": [{"prefix": f"many/{number:05}/"} for number in range(count)],
        }
        trial.expect(refusal, "POST", "/v1/commit", body)


def sizes_of_parts(trial):
    """The sizes at which a transaction becomes a bulk commit, or has another part."""
    sizes = [(2, MIB // 2 - 100), (2, MIB // 2 + 100), (3, MIB - 100), (3, MIB), (10_000, 320)]
    for count, size in (1000, 0), (1001, 0), (10_000, 0), *sizes:
        step = trial.random.choice([1, 2])
        ops = [put(draft(number * step), "v" * size) for number in range(count)]
        trial.expect(None, "POST", "/v1/txn", {"then": ops})
        version = trial.version()
        trial.expect(None, "POST", "/v1/commit", {"read_version": version, "ops": ops})


def range_deletes(trial):
    """By the number of keys or by their bytes, and for versioned keys also their undo."""
    space, key_bytes = trial.random.choice(SPACES), trial.random.choice([0, 4096])
    count = trial.limits["range_delete_keys"]
    if key_bytes:
        count = trial.limits["range_delete_key_bytes"] // key_bytes
    prefix = trial.new_key()
    ops = [put(f"{prefix}{number:06}".ljust(key_bytes, "k")) for number in range(count + 1)]
    fill(trial.random.choice(trial.nodes), space, ops, 200 if key_bytes else 2000)
    trial.expect(TOO_LARGE, "POST", f"{space}/delete-range", {"prefix": prefix})
    version = trial.version()
    # The limit of bytes counts stored keys, which are a few bytes longer.
    count -= 32 if key_bytes else 0
    body = {"start": prefix, "end": ops[count]["key"]}
    deleted = trial.expect(None, "POST", f"{space}/delete-range", body).json()
    require(deleted["count"] == count, f"{deleted} instead of {count} keys")
    if space == "/v1":
        trial.expect(None, "POST", "/v1/undo", {"prefix": prefix, "version": version})


def empty_ranges(trial):
    for key in "many/06000/", "draft/a", "draft/m", "draft/z":
        bounds = {"start": key, "end": key}
        trial.send("POST", "/v1/raw/delete-range", bounds)
        trial.send("POST", "/v1/delete-range", bounds, trial.idempotency_key())
        undo = {**bounds, "version": trial.version()}
        trial.send("POST", "/v1/undo", undo, trial.idempotency_key())


def large_responses(trial):
    """Small requests whose results would have hundreds of megabytes, through every node."""
    folders = {"op": "scan", "prefix": "folders/", "delimiter": "/", "limit": 10_000}
    for node in trial.nodes:
        for path, name in ("/v1/raw/batch", "ops"), ("/v1/txn", "then"):
            trial.hurry("POST", path, {name: [folders] * 250}, node=node, seconds=4)
    gets = [{"op": "get", "key": f"big/{number % 5}"} for number in range(200)]
    for path, name in ("/v1/raw/batch", "ops"), ("/v1/batch", "ops"), ("/v1/txn", "then"):
        trial.hurry("POST", path, {name: gets})
    for node in trial.nodes:
        trial.at_once(node, [f"{space}/kv/big/{n}" for space in SPACES for n in range(5)])


def long_decisions(trial):
    """Few operations that visit many keys, beside a write."""
    scan = {"op": "scan", "prefix": "many/1", "delimiter": "/", "limit": 10_000}
    missing = [{"key": draft(0) + "/missing", "exists": True}]
    for branch, compare in ("then", []), ("otherwise", missing):
        body = {"then": [], "compare": compare, branch: [put(draft(0)), *[scan] * 200]}
        trial.hurry("POST", "/v1/txn", body)


def large_entries(trial):
    """A touch writes its value again, so a small request makes large log entries."""
    touches = [{"op": "touch", "key": f"bulk/{n:02}", "ttl_seconds": 86_400} for n in range(50)]
    for path, name in ("/v1/raw/batch", "ops"), ("/v1/batch", "ops"), ("/v1/txn", "then"):
        trial.hurry("POST", path, {name: touches})


def random_operation(trial):
    random, limits = trial.random, trial.limits
    key = draft(random.randrange(50), random.choice([0, 0, limits["key_bytes"]]))
    bounds = random.choice(
        [
            {"prefix": random.choice(["many/", "many/06", "folders/", "bulk/", "big/", key])},
            {"start": random.choice(["folders/0499", "many/05999"]), "end": "many/06001"},
            {"start": key, "end": key},
        ]
    )
    scan = {"limit": random.choice([1, limits["page_entries"]]), "reverse": random.random() < 0.5}
    if "prefix" in bounds:
        scan |= random.choice([{}, {"keys_only": True}, {"delimiter": random.choice("/0fk")}])
    return random.choice(
        [
            put(key, "v" * random.choice([0, 1000, MIB, limits["value_bytes"]])),
            {"op": "delete", "key": key, "return_previous": True},
            {"op": "get", "key": random.choice([key, "big/0", "bulk/00"])},
            {"op": "increment", "key": f"{key[:14]}/n", "delta": 1},
            {"op": "scan", **bounds, **scan},
            {"op": "count", **bounds},
            {"op": "delete_range", **bounds, "dry_run": True},
            {"op": "delete_range", "prefix": key[: random.choice([12, 13, len(key)])]},
        ]
    )


def combinations(trial):
    """A few random operations, repeated up to the limit of a list or of a body."""
    random = trial.random
    for _ in range(8):
        ops = [random_operation(trial) for _ in range(random.randint(1, 4))]
        count = random.choice([4, 256, 257, 1000, 1001, trial.limits["batch_operations"]])
        copies = min(count // len(ops), trial.limits["body_bytes"] // len(encode(ops)))
        path, name = random.choice(
            [("/v1/raw/batch", "ops"), ("/v1/batch", "ops"), *[("/v1/txn", "then")] * 2]
        )
        if path == "/v1/raw/batch" and any(op["op"] == "count" for op in ops):
            path = "/v1/batch"
        is_named = path == "/v1/txn" and random.random() < 0.3
        headers = trial.idempotency_key() if is_named else {}
        trial.hurry("POST", path, {name: ops * max(copies, 1)}, headers)


def patches(trial):
    path, too_large = f"/v1/kv/{trial.new_key()}?create=true", "patch_too_large"
    step = {"op": "increment", "path": "/n", "value": 1}
    for count, refusal in trial.around("patch_steps", too_large):
        trial.expect(refusal, "PATCH", path, [step] * count)
    for depth, refusal in trial.around("row_depth", too_large):
        trial.expect(refusal, "PATCH", path, b'{"a":' * depth + b"1" + b"}" * depth, JSON)
    trial.expect(None, "PATCH", path, {"a": "v" * 400_000})
    trial.expect(too_large, "PATCH", path, [step] * trial.limits["patch_steps"])


CASES = [
    keys,
    values,
    bodies,
    heads,
    numbers,
    idempotency_keys,
    pages,
    lists,
    sizes_of_parts,
    range_deletes,
    empty_ranges,
    large_responses,
    long_decisions,
    large_entries,
    combinations,
    patches,
]
