"""Derives from a sample the requests in which an argument is null, empty or absent."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from document import Json
from null_rules import Meaning, body_schema, json_body, meaning_of_empty, meaning_of_null, plain
from null_samples import Sample

Path = tuple[str | int, ...]


@dataclass(frozen=True)
class Case:
    request: Sample
    meaning: Meaning
    # The same request without the argument, or with one that matches nothing.
    control: Sample
    # The argument that a refusal has to name, if the request might have another mistake.
    culprit: str = ""
    # The statuses that count as a refusal.
    statuses: tuple[int, ...] = (400,)


def without(fields: Json, *names: str) -> Json:
    return {name: value for name, value in fields.items() if name not in names}


def replacing(tree: Any, path: Path, new: object) -> Any:
    if not path:
        return new
    copy = tree.copy()
    copy[path[0]] = replacing(tree[path[0]], path[1:], new)
    return copy


def objects(tree: Any, schema: Json, path: Path = ()) -> Iterator[tuple[Path, Json, Json]]:
    """Yields each object of a body with its place and its schema."""
    if "items" in schema:
        for index, element in enumerate(tree):
            yield from objects(element, schema["items"], (*path, index))
    elif "properties" in schema:
        yield path, tree, schema
        for name, value in tree.items():
            yield from objects(value, schema["properties"][name], (*path, name))


def parameter_cases(operation: Json, sample: Sample) -> Iterator[Case]:
    for parameter in operation.get("parameters", []):
        name, schema = parameter["name"], parameter["schema"]
        others = without(sample.arguments, plain(name))
        if name.startswith("or_"):
            # Without a key, the request would already watch all.
            others["key"] = "a"
        meaning = meaning_of_empty(name, "", schema.get("items", schema), operation["operationId"])
        empty = replace(sample, arguments=others | {name: ""})
        unknown = {name: "unknown"} if meaning is Meaning.NO_MATCH else {}
        control = replace(sample, arguments=others | unknown)
        if parameter["in"] == "path":
            yield Case(empty, meaning, control, statuses=(400, 404, 405))
        else:
            yield Case(empty, meaning, control, "" if operation["method"] == "HEAD" else name)


def body_cases(operation: Json, sample: Sample) -> Iterator[Case]:
    if json_body(operation):
        meaning = Meaning.REFUSED if operation["requestBody"].get("required") else Meaning.ABSENT
        for text in b"", b"null":
            yield Case(replace(sample, body=text), meaning, replace(sample, body={}))


def field_cases(sample: Sample, path: Path, fields: Json, schema: Json) -> Iterator[Case]:
    def case(meaning: Meaning, changes: Json, others: Json = fields) -> Case:
        request, absent = (
            replace(sample, body=replacing(sample.body, path, each))
            for each in (others | changes, without(others, *changes))
        )
        return Case(request, meaning, absent)

    properties = schema["properties"]
    unset = {name: meaning_of_null(name, fields, schema) for name in without(properties, *fields)}
    # One request has all these nulls, as that of a model which writes every field.
    yield case(Meaning.ABSENT, {name: None for name in unset if unset[name] is Meaning.ABSENT})
    for name in unset:
        if unset[name] is Meaning.REFUSED:
            yield case(Meaning.REFUSED, {name: None})
    if "cursor" in unset and fields.get("op", "scan") == "scan":
        yield case(Meaning.ABSENT, {"cursor": ""})
    for name in schema.get("required", []):
        yield case(Meaning.REFUSED, {}, without(fields, name))
    for name in (name for name in properties if plain(name) in fields):
        others = without(fields, plain(name))
        yield case(meaning_of_null(name, others | {name: None}, schema), {name: None}, others)
        empty: object = [] if "items" in properties[name] else ""
        meaning = meaning_of_empty(name, empty, properties[name], schema["title"])
        if fields.get("op") in ("merge", "patch") and plain(name) in ("value", "value_json"):
            # The empty value is no patch.
            meaning = Meaning.REFUSED
        yield case(meaning, {name: empty}, others)
        if empty == []:
            yield case(Meaning.REFUSED, {name: [None]})


def cases(operation: Json, samples: list[Sample]) -> Iterator[Case]:
    yield from parameter_cases(operation, samples[0])
    yield from body_cases(operation, samples[0])
    for sample in samples:
        for found in objects(sample.body, body_schema(operation)):
            yield from field_cases(sample, *found)
