"""Commands warn of variables, settings and options without effect, and still do their work."""

import json

import pytest
from harness import LOOPS

SECRET = "a-secret-value"
COUNT = "martlet kv count --prefix none/"
NEW_AUTHORITY = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=a -keyout key -out ca"


def only_warning(run):
    assert run.messages.count("warning[") == 1, run.messages
    assert SECRET not in run.messages
    return run.messages


@pytest.mark.parametrize("command", [COUNT, "martlet version", "martlet config validate"])
@pytest.mark.parametrize(
    ("variable", "words"),
    [
        (f"MARTLET_ARCHIVE_KEY={SECRET}", "export MARTLET_ARCHIVE_KEY_FILE=FILE;"),
        (f"MARTLET_TOKEN={SECRET}", "export MARTLET_TOKEN_FILE=FILE;"),
        (f"MARTLET_URLS=https://{SECRET}", 'export MARTLET_URL="$MARTLET_URLS";'),
        ("MARTLET_PORT=8080", 'export MARTLET_LISTEN="127.0.0.1:$MARTLET_PORT";'),
        (f"MARTLET_ZZZ={SECRET}", "try: unset MARTLET_ZZZ"),
    ],
)
def test_an_unknown_variable_is_named(command, variable, words, shell):
    assert words in only_warning(shell(f"{variable} {command}"))


def test_the_names_of_other_programs_cause_no_warning(shell, tmp_path):
    (tmp_path / "f").write_text('cores = 1\ns3_region = "a"\n')
    done = shell(f"""
        export MARTLET_CONFIG=f MARTLET_DATA_DIR=d MARTLET_SCHEMA=app MARTLET_PATIENCE=3
        export MARTLET_PORT=tcp://a:7171 MARTLET_PORT_7171_TCP_PROTO=tcp MARTLET_SERVICE_HOST=a
        export MARTLET_PUBLIC_PORT=tcp://a:7171 MARTLET_PUBLIC_SERVICE_PORT_HTTP=7171
        martlet kv lock a -- {COUNT}""")
    assert done.messages == ""


def test_a_watch_with_a_guard_warns_once(shell):
    watch = "martlet kv watch --since $V --limit 1 --exec cat"
    only_warning(shell(f"V=$(martlet kv put a 1); martlet kv put a 2; MARTLET_ZZZ=1 {watch}"))


@pytest.mark.parametrize("key", ["archive-key-file", "archive_keyfile", "MARTLET_ARCHIVE_KEY_FILE"])
def test_the_advice_corrects_a_misspelled_key(key, shell, tmp_path):
    (tmp_path / "f").write_text(f'{key} = "{SECRET}"\n')
    shell(only_warning(shell(f"MARTLET_CONFIG=f {COUNT}")).split("try: ")[1])
    assert (tmp_path / "f").read_text() == f'archive_key_file = "{SECRET}"\n'


@pytest.mark.parametrize("name", ["missing", "invalid", "."])
def test_an_ignored_file_is_reported(name, shell, tmp_path):
    (tmp_path / "invalid").write_text(f"token_file = {SECRET}\n")
    done = shell(f"MARTLET_CONFIG={name} {COUNT} --json")
    assert "MARTLET_CONFIG is ignored" in only_warning(done)
    assert json.loads(done.text)["count"] == 0


def test_an_authority_needs_tls(shell):
    shell(NEW_AUTHORITY)
    assert "--tls-ca has no effect" in only_warning(shell("martlet du --tls-ca ca"))
    assert "MARTLET_TLS_CA has no effect" in only_warning(shell(f"MARTLET_TLS_CA=ca {COUNT}"))
    assert shell(f"MARTLET_TLS_CA=ca {COUNT} --url $MARTLET_URL").messages == ""


@pytest.mark.parametrize(
    ("command", "name"),
    [
        (f"kv delete --prefix {SECRET} --prefix=b/ --yes", "an earlier --prefix"),
        ("region -o json -o yaml", "an earlier -o"),
        ("region list --base64 --json", "--base64"),
        ("quota list --base64 --json", "--base64"),
        ("top --base64 --json", "--base64"),
        ("kv query -c _key:text --base64", "--base64"),
        ("kv scan none/ --keys --json --value-json", "--value-json"),
        ("kv import f --types", "--types"),
        ("healthcheck $MARTLET_URL,http://127.0.0.1:1", "a second address"),
        ("config validate --trace-ratio 1", "--trace-ratio"),
        ("config show --cores 2 --cores 1", "an earlier --cores"),
        ("config validate --token-file f", "--token-file"),
    ],
)
def test_an_option_without_effect_is_named(command, name, shell, tmp_path):
    (tmp_path / "f").write_text('[{"id":1}]')
    assert f"warning[option_ignored]: {name} has no" in only_warning(shell(f"martlet {command}"))


def test_a_benchmark_names_the_options_of_other_workloads(shell):
    done = shell("martlet bench http://127.0.0.1:1 --scan-limit 5 --batch-size 5 --insecure", 69)
    assert "--scan-limit and --batch-size have no effect" in done.messages
    assert "--insecure has no effect" in done.messages


@pytest.mark.parametrize(
    "command",
    [
        f"{COUNT} --url $MARTLET_URL --url http://127.0.0.1:1",
        f"{COUNT} --json --prefix none/ --json",
        "martlet kv lock a --ttl 1m -- echo --ttl 2m",
    ],
)
def test_a_harmless_repetition_causes_no_warning(command, shell):
    assert shell(command).messages == ""


def test_a_node_logs_a_repeated_option(start):
    lines = map(json.loads, start(f"--cores={LOOPS + 1}").log.read_text().splitlines())
    assert sum("an earlier --cores has no effect" in line.get("msg", "") for line in lines) == 1


@pytest.mark.parametrize("command", ["status --check", "kv import f"])
def test_a_token_needs_a_cluster_with_tokens(command, start, programs, shell, tmp_path):
    programs.url = start().url
    (tmp_path / "f").write_text('{"key":"a","value":"1"}')
    (tmp_path / "token").write_text(SECRET)
    shell("martlet kv put a 1")
    done = shell(f"martlet {command} --token-file token")
    assert "the token file has no effect" in only_warning(done)
    shell("martlet token create root --role admin > token")
    assert "no effect" not in shell(f"martlet {command} --token-file token").messages
