"""A command that needs several requests completes with a token that allows one at a time."""

import pytest
from harness import SMALL, Node

RIGHTS = "--role admin"
LIMITS = ["--requests-per-second 1", "--bytes-per-second 4KiB"]
# Each with a word that only its complete output has.
COMMANDS = {
    "martlet backup saved && martlet verify saved": "3 keys",
    "martlet restore base --replace --with-configuration": "0 quotas restored",
    "martlet kv get t/c --at 0s": "third",
    "martlet kv scan t/": "third",
    "martlet kv export t/": "third",
    "martlet du": "t/",
    "martlet stores": "leader",
    "martlet token update other --read raw: && echo done": "done",
    "martlet kv lock job -- echo held": "held",
}


@pytest.fixture
def tokens(programs, shell, tmp_path):
    """A function that returns the variable for an unused token with this limit."""
    with Node(tmp_path / "node", *SMALL) as node:
        programs.url = node.url
        for key, value in ("a", "1" * 5000), ("b", "2"), ("c", "third"):
            node.succeed("PUT", f"/v1/kv/t/{key}", value.encode())
        shell("martlet backup base; martlet token create admin --role admin --file admin")
        programs.variables["MARTLET_TOKEN_FILE"] = "admin"
        shell("martlet token create other --read kv:")

        def unused(name, limit):
            shell(f"martlet token create {name} {RIGHTS} {limit} --file {name}")
            return f"export MARTLET_TOKEN_FILE={name}"

        yield unused


@pytest.mark.parametrize("limit", LIMITS)
def test_every_command_completes(limit, tokens, shell):
    for number, (command, word) in enumerate(COMMANDS.items()):
        done = shell(f"{tokens(f'job{number}', limit)}; {command}")
        assert word in done.text, command
        assert "has reached its limit" not in done.messages, command


def test_a_token_that_is_used_up_ends_a_command_at_once(tokens, shell):
    script = f"{tokens('job', '--bytes-per-second 10')}; martlet kv get t/a; martlet kv get t/a"
    assert "error[rate_limited]" in shell(script, 75).messages
