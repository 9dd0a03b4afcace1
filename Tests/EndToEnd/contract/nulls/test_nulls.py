"""Null, empty and absent mean what openapi.yaml says, in each field and parameter of each route."""

import contextlib

import pytest
from document import OPERATIONS
from harness import SMALL, Node
from null_cases import cases, objects
from null_probe import Probe
from null_rules import Meaning, body_schema, plain
from null_samples import SAMPLES, Sample


@contextlib.contextmanager
def new_probe(folder):
    with Node(folder, *SMALL, "--enable-failpoints", "--label", "zone=east") as node:
        # Other tokens need this one first.
        node.secret = node.succeed("PUT", "/v1/tokens/admin", {"role": "admin"})["secret"]
        with node.connect() as client:
            yield Probe(node, client)


@pytest.fixture(scope="module")
def shared_probe(tmp_path_factory):
    with new_probe(tmp_path_factory.mktemp("nulls")) as probe:
        yield probe


@pytest.fixture
def probe(name, shared_probe, tmp_path):
    """An operation with a lasting effect on the cluster gets a node of its own."""
    is_lasting = name in ("addStore", "changeSettings")
    with new_probe(tmp_path) if is_lasting else contextlib.nullcontext(shared_probe) as probe:
        yield probe


def fields_of(schema):
    for name, member in schema.get("properties", {}).items():
        yield schema["title"], plain(name)
        yield from fields_of(member.get("items", member))


def test_every_body_and_field_has_a_sample():
    with_body = {name for name in OPERATIONS if "requestBody" in OPERATIONS[name]}
    assert not with_body - SAMPLES.keys(), "Add these operations to null_samples.py."
    described = {field for each in OPERATIONS.values() for field in fields_of(body_schema(each))}
    sampled = {
        (schema["title"], field)
        for name, samples in SAMPLES.items()
        for sample in samples
        for _, fields, schema in objects(sample.body, body_schema(OPERATIONS[name]))
        for field in fields
    }
    assert not described - sampled, "Set these fields in null_samples.py."


def holds(case, outcome, observe):
    if case.meaning is Meaning.REFUSED:
        is_named = case.culprit.lower() in outcome.detail.lower()
        return outcome.status in case.statuses and is_named and outcome.stored == "unchanged"
    if case.meaning is Meaning.VALUE:
        return outcome.status != 400 and outcome != observe(case.control)
    return outcome == observe(case.control)


@pytest.mark.parametrize("name", OPERATIONS)
def test_null_empty_and_absent_mean_what_the_document_says(probe, name):
    operation, outcomes = OPERATIONS[name], {}

    def observe(request):
        if repr(request) not in outcomes:
            outcomes[repr(request)] = probe.observe(operation, request)
        return outcomes[repr(request)]

    samples = SAMPLES.get(name, [Sample()])
    derived = list(cases(operation, samples))
    # Requests that are all refused for another mistake would prove nothing.
    if name in SAMPLES or any(case.meaning is not Meaning.REFUSED for case in derived):
        for sample in samples:
            assert observe(sample).code == sample.code, f"Correct {sample}: {observe(sample)}"
    deviations = [
        f"{case.request} should {case.meaning.value}, but has {observe(case.request)}"
        for case in derived
        if not holds(case, observe(case.request), observe)
    ]
    if deviations:
        pytest.fail("\n".join(deviations), pytrace=False)
