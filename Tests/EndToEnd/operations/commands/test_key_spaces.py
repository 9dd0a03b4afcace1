"""A command names its key space, because the same key may be in both."""

import json

import pytest


def forms(refusal):
    assert refusal.messages.startswith("error[key_space_missing]") and refusal.text == ""
    return refusal.messages.partition("try: ")[2].strip().split("   # or ")


@pytest.mark.parametrize(
    "words",
    ["get k", "put k 'a b'", "delete k", "touch k --persist", "increment k", "scan", "count"]
    + ["export", "import f --prefix p/"],
)
def test_a_short_command_is_refused_with_both_forms(words, shell):
    assert forms(shell(f"martlet {words}", 64)) == [f"martlet kv {words}", f"martlet raw {words}"]


def test_each_form_uses_only_its_own_keys(start, programs, shell):
    node = start()
    programs.url = node.url
    node.succeed("PUT", "/v1/kv/k", b"versioned")
    node.succeed("PUT", "/v1/raw/kv/k", b"raw")
    exports = [shell(form) for form in forms(shell("martlet export", 64))]
    assert [json.loads(each.text)["value"] for each in exports] == ["versioned", "raw"]
    assert [each.messages for each in exports] == ["", ""]


@pytest.mark.parametrize("words", ["split m", "merge m", "list --key m"])
def test_the_key_of_a_region_needs_its_space(words, shell):
    command = f"martlet region {words}"
    assert forms(shell(command, 64)) == [f"{command} --kv", f"{command} --raw"]
    shell(f"{command} --kv --raw", 64)


def test_a_split_is_in_the_named_space(start, programs, shell):
    node = start()
    programs.url = node.url
    for form in forms(shell("martlet region split -- -m", 64)):
        shell(form)
    _, *upper = node.get("/v1/regions")["regions"]
    borders = [(each["start"], each["start_space"]) for each in upper]
    assert borders == [("-m", "raw"), ("-m", "kv")]
