"""Seeded patches through a node, against the `jsonpatch` package, RFC 7396 and exact decimals."""

import collections
import decimal
import json
import random

import jsonpatch
import pytest

KEY = "/v1/kv/patched"
MERGE = {"Content-Type": "application/merge-patch+json"}
STEPS = {"Content-Type": "application/json-patch+json"}
NAMES = ["a", "b", "", "0", "01", "-", "a/b", "~1", 'q"\n', "é", "😀"]
SCALARS = [None, True, False, 0, 1, 1.0, -2.5, 10**30 + 1, "", "1", "a, }", "é\\"]

pytestmark = pytest.mark.parametrize(
    "seeds",
    [range(200), pytest.param(range(200, 3_000), marks=pytest.mark.long)],
    ids=["few", "many"],
)


def draw_value(draw, depth=0):
    kind = draw.random() + 0.25 * depth
    if kind < 0.65:
        names = draw.sample(NAMES, draw.randint(0, 4))
        return {name: draw_value(draw, depth + 1) for name in names}
    if kind < 0.95:
        return [draw_value(draw, depth + 1) for _ in range(draw.randint(0, 4))]
    return draw.choice(SCALARS)


def places(value, path=""):
    yield path, value
    if isinstance(value, dict | list):
        for name, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from places(inner, below(path, name))


def below(path, name):
    return f"{path}/{str(name).replace('~', '~0').replace('/', '~1')}"


def draw_step(draw, value):
    op = draw.choice(["add", "remove", "replace", "move", "copy", "test"])
    (path, found), (source, _) = draw.choices(list(places(value)), k=2)
    is_insertion = op in ("add", "move", "copy") and isinstance(found, dict | list)
    if draw.random() < (0.8 if is_insertion else 0.1):
        is_array = isinstance(found, list)
        path = below(path, draw.choice(["-", "-", len(found), 1, -1, "01"] if is_array else NAMES))
    is_true = op == "test" and draw.random() < 0.8
    given = json.loads(json.dumps(found, sort_keys=True)) if is_true else draw_value(draw, 2)
    # Unlike the RFC, a node compares the value of a remove.
    return {"op": op, "path": path, "from": source, "value": None if op == "remove" else given}


def is_malformed(step):
    if step["op"] == "move":
        return step["path"].startswith(step["from"] + "/")
    return (step["op"], step["path"]) == ("remove", "")


def spell(draw, value):
    return json.dumps(value, indent=draw.choice([None, 1]), ensure_ascii=draw.random() < 0.5)


def merged(value, patch):
    if not isinstance(patch, dict):
        return patch
    result = dict(value) if isinstance(value, dict) else {}
    for name, change in patch.items():
        if change is None:
            result.pop(name, None)
        else:
            result[name] = merged(result.get(name), change)
    return result


@pytest.fixture
def apply(node):
    """A function that stores a text and patches it. It returns the response and the new text."""
    with node.connect() as client:

        def send(text, patch, headers):
            client.succeed("PUT", KEY, text)
            return client.send("PATCH", KEY, patch, headers), client.send("GET", KEY).text

        yield send


def is_same(text, value):
    """Unlike ==, it tells true from 1 and 1 from 1.0, and compares the order of members."""
    return json.dumps(json.loads(text)) == json.dumps(value)


def test_steps_equal_jsonpatch(apply, seeds):
    statuses = collections.Counter()
    for seed in seeds:
        draw = random.Random(seed)
        value, steps, status = draw_value(draw), [], 200
        before = spell(draw, value)
        for _ in range(draw.randint(1, 5)):
            steps.append(draw_step(draw, value))
            try:
                value = jsonpatch.apply_patch(value, steps[-1:])
            except (jsonpatch.JsonPatchException, jsonpatch.JsonPointerException):
                status = 400 if is_malformed(steps[-1]) else 409
                break
        response, after = apply(before, spell(draw, steps), STEPS)
        assert response.status == status, (seed, response)
        assert is_same(after, value) if status == 200 else after == before, seed
        if status == 409:
            assert (response.code, response.json()["step"]) == ("patch_failed", len(steps) - 1)
        statuses[status] += 1
    assert statuses[200] > len(seeds) / 3 and statuses[400] and statuses[409]


def test_merges_of_objects_follow_the_rfc(apply, seeds):
    for seed in seeds:
        draw = random.Random(seed)
        value, patch = draw_value(draw), draw_value(draw)
        before = spell(draw, value)
        response, after = apply(before, spell(draw, patch), MERGE)
        if isinstance(patch, dict):
            assert response.status == 200 and is_same(after, merged(value, patch)), seed
        else:
            assert (response.status, after) == (400, before), seed


def draw_number(draw):
    digits = draw.randint(-(10**12), 10**12) // 10 ** draw.randint(0, 12)
    return f"{digits}{draw.choice(['', '.0', '.25', '.0010'])}{draw.choice(['', 'e8', 'E-8'])}"


def test_calculations_are_exact(apply, seeds):
    for seed in seeds:
        draw = random.Random(seed)
        old, given = draw_number(draw), draw_number(draw)
        steps = ",".join(
            f'{{"op":"{op}","path":"/{index}","value":{given}}}'
            for index, op in enumerate(["increment", "min", "max", "append"])
        )
        _, after = apply(f"[{old},{old},{old},[]]", f"[{steps}]", STEPS)
        total = decimal.Context(prec=38).add(decimal.Decimal(old), decimal.Decimal(given))
        least, greatest = (pick(old, given, key=decimal.Decimal) for pick in (min, max))
        assert after == f"[{total:f},{least},{greatest},[{given}]]", seed
