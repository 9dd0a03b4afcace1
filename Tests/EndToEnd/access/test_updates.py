"""`martlet token update` keeps what its options do not name."""

import json
from datetime import datetime, timedelta

import pytest
from admin import right

LIMITS = "requests-per-second bytes-per-second work-per-second write-bytes-per-day streams".split()


@pytest.fixture
def update(admin, programs, shell):
    """Creates a token with all terms. The function changes it, and returns it."""
    programs.variables["MARTLET_TOKEN_FILE"] = str(admin.file)
    limits = " ".join(f"--{name} 5000" for name in LIMITS)
    terms = f"--read kv:a/ --write kv:a/ --write raw:w/ --role monitor --ttl 1h --audit {limits}"
    shell(f"martlet token create guest {terms} --file guest")

    def run(options):
        if options:
            assert shell(f"martlet token update guest {options}").messages == ""
        return json.loads(shell("martlet token show guest --json").text)

    return run


def rights(token):
    return sorted(token.pop("rights"), key=lambda each: each["prefix"])


def test_another_prefix_changes_nothing_else(update, shell):
    before, after = update(""), update("--read kv:a/ --read kv:b/")
    assert rights(before) == [right("kv", "a/"), right("raw", "w/", "w")]
    assert rights(after) == [right("kv", "a/"), right("kv", "b/", "r"), right("raw", "w/", "w")]
    old, new = (datetime.fromisoformat(each.pop("expires_at")) for each in (before, after))
    assert abs(new - old) < timedelta(seconds=10)
    assert after == before
    shell("martlet kv count b/ --token-file guest")


def test_a_limit_alone_keeps_the_rights(update):
    before, after = update(""), update("--streams 7")
    assert after["streams"] == 7 and rights(after) == rights(before)


def test_each_term_is_removed_by_its_own_option(update):
    limits = " ".join(f"--{name} none" for name in LIMITS)
    token = update(f"--write none --role none --ttl never --no-audit {limits}")
    assert rights(token) == [right("kv", "a/", "r")] and token.pop("audit") is False
    assert set(token) == {"name", "id", "created_at"}


def test_prefixes_that_are_no_text_are_kept(update):
    update("--read kv:/w== --write none --base64")
    binary = {"space": "kv", "prefix_base64": "/w==", "read": True, "write": False}
    assert update("--write kv:a/")["rights"] == [binary, right("kv", "a/", "w")]


def test_an_update_creates_no_token(update, shell):
    shell("martlet token update other --read kv:", 1)
    shell("martlet token show other", 1)
