"""Any ordinary table imports whole, and no advice of `martlet kv import` loses a row."""

import json
import re

import pytest
from harness.proxy import Proxy, problem

IMPORT = "martlet kv import --prefix t/"
PRICES = "symbol,day,price\nA,1,row1\nA,2,row2\nB,1,row3\n"
# More rows than the command examines before it gives advice.
MANY = "id\tnote\tpad\n" + "".join(f"{n}\trow{n}\t{'x' * 9000}\n" for n in range(10, 40))

# Each row has one word such as row7. The options are those of the first attempt.
TABLES = {
    "no unique column": (PRICES, ""),
    "repeated key": (PRICES, "--key-column symbol"),
    "misspelt repeated key": (PRICES, "--key-column simbol"),
    "repeated id": ("id,note\n1,row1\n1,row2\n", ""),
    "ids that zeros make equal": ("id,note\n1,row1\n10,row2\n0000000001,row3\n", ""),
    "late repeated id": (MANY + "10\trow99\tx\n", ""),
    "empty key": ("id,note\n1,row1\n,row2\n", "--key-column id"),
    "no header": ("1.5,row1\n1.5,row2\n", ""),
    "unexpectedly no header": ("1,5;row1\n2,5;row2\n", "--row-numbers"),
    "one column": ("name\nrow1\nrow2\n", ""),
    "index of pandas": (",n,note\n0,1,row1\n1,1,row2\n", ""),
    "row names of R": ('"n","m"\n"row1",1,2\n"row2",1,2\n', ""),
    "row names and a key": ("id\tm\nrow1\t1\t2\nrow2\t2\t2\n", "--key-column id"),
    "key and value as cells": ("name,a,b\nrow1,x,y\nrow2,key,value\nrow3,z,y\n", ""),
    "titles": ("Report,,\n# by Ada, today\n\n" + PRICES, ""),
    "declared separator": ("sep=;\nn;note\n1;row1\n1;row2\n", ""),
    "years": ("place,2025,2026\nrow1,5,6\nrow2,5,6\n", ""),
    "one year": ("place,2026\nrow1,5\nrow2,5\n", ""),
    "Booleans": ("product,sold\nrow1,TRUE\nrow2,FALSE\n", ""),
    "unnamed last column": ("n,note,\n1,x,row1\n1,row2,\n", ""),
    "key and value among others": ("year,key,value\n2025,a,row1\n2026,a,row2\n", ""),
    "types without a key": (PRICES, "--types"),
    "types for entries": ("key,value\na,row1\nb,row2\n", "--types"),
    "padding without a key": ("id,note\n10,row1\n9,row2\n", "--pad-keys 3"),
    "wrapped records without a key": ('{"data":[{"a":"row1"},{"a":"row2"}]}', "--records data"),
    "array of strings": ('["row1","row2"]', ""),
    "numbered array of strings": ('[\n  "row1",\n  "row2"\n]', "--row-numbers"),
    "equal names": ("n,note,note\n1,row1,x\n1,y,row2\n", ""),
    "short rows": ("n,note,more\n1,row1,x\n1,row2\n", ""),
    "quotes that pair up": ('id\tnote\na\t"row1\nb\trow2\nc\trow3"\n', "--key-column id"),
    "numbered quotes that pair up": ('n\tnote\n1\t"row1\n1\trow2"\n1\trow3\n', "--row-numbers"),
    "quotes of two columns": ('id\ta\tb\n1\t"row1\tx\n2\trow2\t5"\n', "--key-column id"),
    "quotes and no key": ('id\tnote\na\t"row1\nb\trow2"\n', ""),
    "a cell like the key's name": ("ida,1,row1\nbob,2,row2\n", "--key-column id"),
    "bare quotes": ('n\tnote\n1\t"row1" said\n1\t"row2\n1\trow3\n', ""),
    "late bare quote": (MANY + '99\t"row99\tx\n', "--key-column id"),
    "records": ('{"id":1,"a":"row1"}\n{"id":1,"a":"row2"}', ""),
    "wrapped records": ('{"total":2,"data":[{"a":"row1"},{"a":"row2"}]}', ""),
    "records with lists": ('{"a":"row1","b":[{"id":1}]}\n{"a":"row2","b":[{"id":2}]}', ""),
    "records with a prefix": ('[{"prefix":"Dr","a":"row1"},{"prefix":"Ms","a":"row2"}]', ""),
    "records that count entries": ('[{"entries":5,"a":"row1"},{"entries":6,"a":"row2"}]', ""),
    "record without a key": ('{"id":1,"a":"row1"}\n{"a":"row2"}', "--key-column id"),
    "all skipped": ('{"a":"row1"}\n{"a":"row2"}', "--key-column id --skip-keyless"),
    "compound id": (
        '{"_id":{"a":1,"b":1},"c":"row1"}\n{"_id":{"a":1,"b":2},"c":"row2"}',
        "--key-column _id",
    ),
    "assignments": ("A=row1\n  B=row2\nC-D=row3\n", ""),
}


def stored(node, prefix="t/"):
    entries = node.get(f"/v1/scan?prefix={prefix}")["entries"]
    return {entry["key"].removeprefix(prefix): entry["value"] for entry in entries}


def advised(run):
    return re.findall(r"try: (.*martlet (?:kv|raw) import .*)", run.messages)


@pytest.mark.parametrize("name", TABLES)
def test_each_advised_command_that_succeeds_stores_each_row_once(name, node, programs):
    text, options = TABLES[name]
    (programs.folder / "f").write_text(text)
    rows = [[word] for word in sorted(re.findall(r"row\d+", text))]
    commands = [f"{IMPORT} f {options}"]
    for step, command in enumerate(commands):
        assert step < 5, commands
        run = programs.start("sh", "-c", command)
        assert run.wait() == 0 or advised(run), run.messages
        commands += advised(run)
        if run.wait() == 0 and (step > 0 or not advised(run)):
            values = stored(node, re.search(r"--prefix (\S+)", command)[1]).values()
            assert sorted(re.findall(r"row\d+", value) for value in values) == rows, commands


@pytest.mark.parametrize(
    ("text", "options", "keys"),
    [
        ("a\nx\nx\n", "--row-numbers --header", ["0000000001", "0000000002"]),
        ("n\n100\n9\n09\n10\n", "--key-column n --pad-keys 3", ["009", "010", "09", "100"]),
        ("a,b\nx/y,z\nx,y/z\nx,\n", "--key-columns a,b", ["x%2Fy/z", "x/", "x/y%2Fz"]),
        ('{"a":{"b":7},"c":"x"}', "--key-columns c,a.b --pad-keys 2", ["x/07"]),
        ("x:1\ny:2\n", "--columns key,value --separator :", ["x", "y"]),
        ("x,1\ny,2\n", "--no-header --key-column column_2", ["1", "2"]),
        (
            '{"_id":1}{"_id":{"$oid":"5f"}}{"_id":{"$date":{"$numberLong":"7"}}}',
            "--key-column _id",
            ["1", "5f", "7"],
        ),
        ('{"_id":{"$oid":"5f"}}{"_id":1}', "--key-column '_id.$oid'", ["1", "5f"]),
        # A title may resemble JSON.
        ("{draft\nid,n\nx,1\n", "--key-column id", ["x"]),
        ('{"a":1}\n{"b":2}\nid,n\nx,1\n', "--key-column id", ["x"]),
    ],
)
def test_the_options_make_these_keys(text, options, keys, node, shell, tmp_path):
    (tmp_path / "f").write_text(text)
    assert json.loads(shell(f"{IMPORT} f {options} --json").text)["keys"] == len(keys)
    assert list(stored(node)) == keys


def test_the_advised_keys_sort_as_numbers(node, shell, tmp_path):
    (tmp_path / "f").write_text("id\n10\n9\n")
    shell(advised(shell(f"{IMPORT} f --pad-keys 3", 65))[0])
    assert list(stored(node).values()) == ['{"id":9}', '{"id":10}']


def test_a_second_key_column_is_refused(shell):
    assert "--key-columns" in shell(f"{IMPORT} f --key-column a --key-column b", 64).messages


@pytest.mark.parametrize("text", ["id,n\n,1\na,1\na,2\n,3", '{}{"id":1}{"id":"1"}{"id":null}'])
def test_the_report_accounts_for_every_row(text, shell, tmp_path):
    (tmp_path / "f").write_text(text)
    command = f"{IMPORT} f --key-column id --skip-keyless --keep-last"
    assert shell(command).text.startswith("2 entries imported; 1 key stored; 2 had no key\n")
    report = json.loads(shell(f"{command} --json").text)
    assert (report["imported"], report["keys"], report["skipped"]) == (2, 1, 2)


@pytest.mark.parametrize("martlet", ["martlet kv", "martlet raw"])
def test_numbered_rows_do_not_replace_those_of_another_file(martlet, shell, tmp_path):
    (tmp_path / "may.csv").write_text("name\na\nb\n")
    (tmp_path / "june.csv").write_text("name\na\nc\n")
    command = f"{martlet} import --prefix months/ --row-numbers"
    shell(f"{command} may.csv && {command} may.csv")
    shell(advised(shell(f"{command} june.csv", 65))[0])
    assert re.findall(r':"(.)"', shell(f"{martlet} scan months/").text) == list("abac")
    shell(f"{command} june.csv --replace")
    assert shell(f"{martlet} get months/0000000002").text == '{"name":"c"}'


def test_a_numbered_row_that_appears_after_the_check_is_kept(node, shell, tmp_path):
    def write_before_the_batch(request):
        if request.path == "/v1/batch" and len(proxy.writes) == 1:
            node.succeed("PUT", "/v1/kv/t/0000000001", b"other")
        return request.command == "POST"

    (tmp_path / "f").write_text("name\na\n")
    with Proxy(node) as proxy:
        proxy.is_write = write_before_the_batch
        proxy.steps = [problem(413, "too_large")]
        refusal = shell(f"{IMPORT} f --row-numbers --url {proxy.url}", 65)
        proxy.shutdown()
    assert "row_exists" in refusal.messages
    assert stored(node) == {"0000000001": "other"}
