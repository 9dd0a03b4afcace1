"""A command refuses input that it would ignore, and only warns if the result is the same."""

import json
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import WAIT_SECONDS

SECRET = "a-secret-value"
COUNT = "martlet kv count --prefix none/"
NEW_AUTHORITY = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=a -keyout key -out ca"
TLS_HANDSHAKE = b"\x16"


def only_warning(run):
    assert run.messages.count("warning[") == 1, run.messages
    assert SECRET not in run.messages
    return run.messages


def refusal(run):
    assert run.messages.startswith("error[") and run.text == "", run.messages
    assert SECRET not in run.messages
    return run.messages


@pytest.mark.parametrize("command", [COUNT, "martlet version"])
@pytest.mark.parametrize(
    ("variable", "words"),
    [
        (f"MARTLET_ARCHIVE_KEY={SECRET}", "export MARTLET_ARCHIVE_KEY_FILE=FILE;"),
        ("MARTLET_PORT=8080", 'export MARTLET_LISTEN="127.0.0.1:$MARTLET_PORT";'),
        (f"MARTLET_ZZZ={SECRET}", "try: unset MARTLET_ZZZ"),
    ],
)
def test_an_unknown_variable_is_named(command, variable, words, shell):
    assert words in only_warning(shell(f"{variable} {command}"))


@pytest.mark.parametrize(
    ("variable", "command", "meant"),
    [
        ("MARTLET_TIME_OUT", COUNT, "MARTLET_TIMEOUT"),
        ("MARTLET_TOKEN", COUNT, "MARTLET_TOKEN_FILE"),
        ("MARTLET_CONFIGS", COUNT, "MARTLET_CONFIG"),
        ("MARTLET_ARCHIVE_KEY", "martlet archive run kept", "MARTLET_ARCHIVE_KEY_FILE"),
    ],
)
def test_a_misspelt_variable_of_the_command_is_refused(variable, command, meant, shell):
    done = shell(f"unset {meant}; {variable}={SECRET} {command}", 78)
    assert f"try: export {meant}=" in refusal(done)


def test_a_misspelt_variable_is_harmless_beside_the_right_one(shell):
    only_warning(shell(f"MARTLET_URLS={SECRET} {COUNT}"))
    only_warning(shell(f"U=$MARTLET_URL; unset MARTLET_URL; MARTLET_URLS=a {COUNT} --url $U"))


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
    shell(refusal(shell(f"MARTLET_CONFIG=f {COUNT}", 78)).split("try: ")[1])
    assert (tmp_path / "f").read_text() == f'archive_key_file = "{SECRET}"\n'


@pytest.mark.parametrize("name", ["missing", "invalid", "."])
def test_an_unusable_file_is_refused(name, shell, tmp_path):
    (tmp_path / "invalid").write_text(f"token_file = {SECRET}\n")
    assert "error[configuration_" in refusal(shell(f"MARTLET_CONFIG={name} {COUNT}", 78))


def first_byte(server):
    connection, _ = server.accept()
    with connection:
        return connection.recv(1)


@pytest.mark.parametrize("command", ["kv get a --url", "bench --connections 1"])
@pytest.mark.parametrize("line", ["martlet {} --tls-ca ca", "MARTLET_TLS_CA=ca martlet {}"])
def test_an_authority_implies_tls(command, line, shell):
    shell(NEW_AUTHORITY)
    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as pool:
        server.settimeout(WAIT_SECONDS)
        received = pool.submit(first_byte, server)
        received.add_done_callback(lambda _: server.close())
        shell(line.format(f"{command} 127.0.0.1:{server.getsockname()[1]}"), 69)
        assert received.result() == TLS_HANDSHAKE


@pytest.mark.parametrize("command", ["kv get a --url", "bench"])
def test_an_authority_excludes_cleartext_beyond_loopback(command, node, shell):
    shell(NEW_AUTHORITY)
    # This is no loopback address, but a connection to it would stay on this machine.
    done = shell(f"martlet {command} http://0.0.0.0:{node.port} --tls-ca ca", 64)
    assert "https://" in refusal(done)


def test_an_authority_is_unused_on_loopback_without_tls(shell):
    shell(NEW_AUTHORITY)
    assert "--tls-ca has no effect" in only_warning(shell("martlet du --tls-ca ca"))
    assert "MARTLET_TLS_CA has no effect" in only_warning(shell(f"MARTLET_TLS_CA=ca {COUNT}"))
    assert shell(f"MARTLET_TLS_CA=ca {COUNT} --url $MARTLET_URL").messages == ""


@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("kv query -c _key:text --base64", "--base64"),
        ("kv scan none/ --keys --json --value-json", "--value-json"),
    ],
)
def test_an_option_that_changes_no_result_is_named(command, name, shell):
    assert f"warning[option_ignored]: {name} has no" in only_warning(shell(f"martlet {command}"))


@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("region list --kv", "--kv"),
        ("region list --base64 -o yaml", "--base64"),
        ("quota list --base64 -o yaml", "--base64"),
        ("index list --base64 -o yaml", "--base64"),
        ("top --base64 -o yaml", "--base64"),
        ("healthcheck $MARTLET_URL,$MARTLET_URL/other", "a second address"),
        ("bench $MARTLET_URL --scan-limit 5", "--scan-limit"),
        ("bench $MARTLET_URL --batch-size 5", "--batch-size"),
        ("bench $(echo $MARTLET_URL | sed s/http/https/) --insecure --tls-ca ca", "--tls-ca"),
    ],
)
def test_an_option_without_effect_is_refused(command, name, shell):
    assert f"[option_ignored]: {name} has no" in refusal(shell(f"martlet {command}", 64))


@pytest.mark.parametrize(
    ("command", "name"),
    [
        (f"kv delete --prefix {SECRET} --prefix=b/ --yes", "--prefix"),
        ("backup file --prefix orders/ --prefix users/", "--prefix"),
        ("region -o table --output yaml", "--output"),
        ("config show --cores 2 --cores 1", "--cores"),
    ],
)
def test_two_values_for_one_option_are_refused(command, name, shell, tmp_path):
    assert f"[option_repeated]: {name} takes" in refusal(shell(f"martlet {command}", 64))
    assert not (tmp_path / "file").exists()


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


def test_a_node_logs_its_refusal_of_a_repeated_option(shell):
    done = shell("martlet serve --listen 127.0.0.1:0 --data-dir a --data-dir b", 64)
    assert json.loads(done.messages)["code"] == "option_repeated"


def test_a_benchmark_with_missing_keys_fails(shell):
    bench = "martlet bench $MARTLET_URL --duration 2s --warmup 0s --connections 1"
    shell(f"{bench} --keys 5 --load")
    assert "error[keys_missing]" in shell(f"{bench} --keys 10", 1).messages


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
