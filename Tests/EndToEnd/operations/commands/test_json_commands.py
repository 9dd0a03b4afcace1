"""Patches, inserts, JSON values and sorted queries from the command line."""

import json
import re

import pytest
from harness.proxy import Proxy

EXACT = r'{"n":123456789012345678901234567890,"f":0.10,"s":"\u0061\n","value_json":[1]}'
LIKE = """'[{"op":"increment","path":"/n","value":1}]'"""


def test_a_patch_changes_members_or_nothing(node, shell):
    assert "key_not_found" in shell("martlet kv patch a {}", 1).messages
    version = shell("""echo '{"n":1}' | martlet kv patch a --create --ttl 1h""").text.strip()
    like = f"martlet kv patch a {LIKE} --print-value --if-version {version}"
    assert shell(like).text == '{"n":2}\n'
    assert "precondition_failed" in shell(like, 1).messages
    failed = shell("""martlet kv patch a '[{"op":"test","path":"/n","value":1}]' --json""", 1)
    assert json.loads(failed.text)["step"] == 0
    shell("martlet kv patch a '{'", 65)
    entry = node.get("/v1/entry?key=a")
    assert (entry["value"], "expires_at" in entry) == ('{"n":2}', True)


def test_a_merge_sets_members_that_resemble_a_step(shell):
    record = '{"op":"remove","path":"/a"}'
    patch = f"martlet kv patch job '{record}' --create"
    assert "try: --merge" in shell(patch, 65).messages
    assert json.loads(shell(f"{patch} --json", 65).text)["try"].startswith("--merge")
    shell(f"{patch} --merge")
    for other in ("5", "null", "[]", LIKE):
        shell(f"martlet kv patch job {other} --merge", 65)
    assert shell("martlet kv get job").text == record


def test_lost_responses_and_second_runs_write_once(node, programs, shell):
    with Proxy(node) as proxy:
        programs.url, proxy.steps = proxy.url, ["lose", None, None, "lose"]
        insert = "martlet kv insert p/ {} --idempotency-key insert-once;"
        key, again = shell(insert * 2).text.split()
        shell(f"martlet kv patch {key} {LIKE} --idempotency-key patch-once;" * 2)
        proxy.shutdown()
    assert len(proxy.writes) == 6
    assert re.fullmatch(r"p/\d{20}", key)
    assert [(each["key"], each["value"]) for each in node.get("/v1/scan")["entries"]] == [
        (again, '{"n":1}')
    ]


def test_values_keep_their_text_in_every_output(node, programs, shell):
    since = node.get("/v1/version")["version"]
    node.succeed("PUT", "/v1/kv/a", EXACT.encode())
    for command in [
        "martlet kv get a --json",
        "martlet kv scan --json",
        f"martlet kv watch --since {since} --limit 1",
        """echo '{"then":[{"op":"scan"}]}' | martlet kv txn""",
    ]:
        assert f'"value_json":{EXACT}' in shell(f"{command} --value-json").text
    for keys in ("--key=a", "a"):
        watch = programs.start("martlet", "kv", "watch", keys, "--initial", "--value-json")
        watch.await_events("snapshot")
        assert f'"value_json":{EXACT}' in watch.text


@pytest.mark.parametrize("space", ["raw", "kv"])
def test_an_export_with_json_values_can_be_imported(start, programs, shell, space):
    programs.url = start().url
    values = [*map(str, range(1000)), EXACT, '"text"', "text", "null", ""]
    lines = [json.dumps({"key": f"{n:04}", "value": value}) for n, value in enumerate(values)]
    (programs.folder / "in").write_text("\n".join(lines))
    shell(f"martlet {space} import in; martlet {space} export --value-json > out")
    assert f'"value_json":{EXACT}' in (programs.folder / "out").read_text()
    shell(f"martlet {space} import out --prefix copy/")
    assert [each["value"] for each in shell(f"martlet {space} export copy/").events()] == values
    for members in ('"value_json":[1,]', '"value_json":null', '"value_json":1,"value":"1"'):
        shell(f"""echo '{{"key":"a",{members}}}' | martlet {space} import""", 65)


def test_a_query_sorts_rows_and_groups(node, shell):
    for key, tag in enumerate(["red", "green", "green", "blue"]):
        node.succeed("PUT", f"/v1/kv/{key}", {"n": key, "tag": tag})

    def rows(options):
        return shell(f"martlet kv query -c n:int64,tag:text --json {options}").events()[0]["rows"]

    either = "--where-any tag.contains.lu --where-any n.eq.0"
    assert rows(f"{either} --order-by n.desc --limit 3 --select n") == [{"n": 3}, {"n": 0}]
    assert rows("--limit 1 --select _value") == [{"_value": {"n": 0, "tag": "red"}}]
    most = rows("--group-by tag --aggregates count --order-by count.desc --limit 1")
    assert most == [{"tag": "green", "count": 2}]


def test_a_query_reads_invalid_values_as_null_if_asked(shell):
    query = """martlet kv put a '{"n":"x"}' >&2; martlet kv query -c n:int64 --json"""
    shell(query, 65)
    assert shell(f"{query} --invalid-null").events()[0]["rows"] == [{"n": None}]


def test_a_space_after_a_comma_belongs_to_a_name_only_if_the_member_has_it(node, shell):
    node.succeed("PUT", "/v1/kv/a", {"a": 1, "b": 2, " c": 3, "c": 4, "d": {"e": 5}})
    done = shell("martlet kv query -c 'a:int64, b:int64, c:int64, d.e:int64, f:int64' --json")
    assert done.events()[0]["rows"] == [{"a": 1, " b": 2, " c": 3, " d.e": 5, " f": None}]
    assert 'has " f"\n' in done.messages


def test_get_prints_a_part(node, shell):
    node.succeed("PUT", "/v1/kv/a", b"0123456789")
    assert shell("for r in 1-2 9- -3; do martlet kv get a --bytes $r; done").text == "129789"
    assert "range_not_satisfiable" in shell("martlet kv get a --bytes 10-", 65).messages


def test_wrong_options_name_their_correction(shell):
    for words, advice in {
        "insert posts 1": "must end with /",
        "patch a {} --ttl 1h": "needs --create",
        "scan --value-json": "needs --json",
        "export --value-json --base64": "exclude each other",
        "get a --bytes 5-1": "FIRST-LAST",
        "query -c n:int64 --order-by n": "needs a --limit",
        "query -c n:int64 --where-any n": "--where-any: ",
    }.items():
        assert advice in shell(f"martlet kv {words}", 64).messages
