"""A key or a secret is on disk before anything depends on it, so a power failure loses neither."""

import itertools
import re

import pytest
from encrypted import FLAG, contents, run


def calls(trace):
    return re.findall(r"(?m)^step (.*)", trace)


def syncs(file):
    return {f"sync {path}" for path in (file, *file.parents)}


def first_syncs(trace):
    return set(itertools.takewhile(lambda call: call.startswith("sync"), calls(trace)))


def test_encrypt_syncs_a_linked_key_file_first(frozen, old, fault):
    link = frozen.folder / "link.key"
    link.symlink_to(old[1])
    trace = run("encrypt", frozen.data, FLAG, link, variables=fault("trace")).stderr
    assert syncs(old[1]) | syncs(link.parent) <= first_syncs(trace)


@pytest.mark.parametrize("is_new", [True, False])
def test_a_first_start_and_a_rotation_sync_the_key_file_first(frozen, both, fault, is_new):
    if is_new:
        frozen.data = frozen.folder / "new"
    frozen.options[-2:], frozen.variables = both, fault("trace")
    frozen.start()
    assert syncs(both[1]) <= first_syncs(frozen.log.read_text())


@pytest.mark.parametrize("command", ["encrypt", "serve"])
def test_a_key_that_cannot_be_synced_is_not_used(frozen, both, fault, command):
    before = contents(frozen.data)
    text = run(command, frozen.data, *both, status=74, variables=fault("full", 1)).text
    assert "cannot be synced" in text and contents(frozen.data) == before


def test_an_archive_syncs_its_key_file_first(programs, old, fault):
    programs.variables = fault("trace")
    writer = programs.start("martlet", "archive", "run", "archive", "--archive-key-file", old[1])
    writer.await_that(lambda: "step rename" in writer.messages, "an object")
    assert syncs(old[1]) <= first_syncs(writer.messages)


@pytest.mark.parametrize("output", ["--file", ">"])
def test_the_secret_of_a_new_token_is_synced(start, programs, shell, fault, output):
    programs.url, programs.variables = start().url, fault("trace")
    file = programs.folder / "root.token"
    trace = shell(f"martlet token create root --role admin {output} {file}").messages
    before, _, after = trace.rpartition("step rename")
    assert syncs(file) <= set(calls(after))
    assert output == ">" or syncs(file.with_suffix(".token.new")) <= set(calls(before))
