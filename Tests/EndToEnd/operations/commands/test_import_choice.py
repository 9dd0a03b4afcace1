"""`martlet kv import FILE` chooses the options for a table, and writes nothing that it refuses."""

import gzip
import json
import re

import pytest

FIRST = "0000000001"
# Zeros would give the first and the last record the same key.
PADDED = '[{"id":1},{"id":10},{"id":"0000000001"}]'
# More than the piece that the command reads at once.
MANY = "id,note\n" + "".join(f"{n},{'x' * 600}\n" for n in range(1000, 3000))


def stored(node):
    return {entry["key"]: entry["value"] for entry in node.get("/v1/scan")["entries"]}


def advice(run):
    return re.search(r"try: (.*)", run.messages)[1]


@pytest.mark.parametrize(
    ("name", "text", "options", "key", "value"),
    [
        ("a.csv", "id,n\n7,1.50\n", "a/ --key-column id --types", "a/7", '{"id":7,"n":1.50}'),
        ("a.1.tsv.gz", "n\n1\n", "a.1/ --row-numbers --types", f"a.1/{FIRST}", '{"n":1}'),
        ("a", "id\n1\n1\n", "a/ --row-numbers --types", f"a/{FIRST}", '{"id":1}'),
        ("a", PADDED, "a/ --row-numbers", f"a/{FIRST}", '{"id":1}'),
        ("a", "id\n10\n1\n", "a/ --key-column id --pad-keys 10 --types", f"a/{FIRST}", '{"id":1}'),
        (
            "a",
            "1,2\n3,4\n",
            "a/ --row-numbers --no-header --types",
            f"a/{FIRST}",
            '{"column_1":1,"column_2":2}',
        ),
        ("a.json", '[{"id":"x"}]', "a/ --key-column id", "a/x", '{"id":"x"}'),
        ("a.ndjson", '{"n":1}\n{"n":1}', "a/ --row-numbers", f"a/{FIRST}", '{"n":1}'),
    ],
)
def test_a_table_needs_no_options(name, text, options, key, value, node, shell, tmp_path):
    data = text.encode()
    (tmp_path / name).write_bytes(gzip.compress(data) if name.endswith(".gz") else data)
    done = shell(f"martlet kv import ./{name}")
    assert done.text.startswith(f"chosen options: --prefix {options}\n")
    assert (stored(node)[key], done.messages) == (value, "")


@pytest.mark.parametrize(("last", "option"), [(3000, "--key-column id"), (1000, "--row-numbers")])
def test_the_last_row_decides_on_the_key(last, option, shell, tmp_path):
    (tmp_path / "f").write_text(f"{MANY}{last},x\n")
    report = json.loads(shell("martlet kv import f --types --json").text)
    assert report["chosen_options"] == f"--prefix f/ {option} --types"
    assert (report["prefix"], report["keys"]) == ("f/", 2001)


@pytest.mark.parametrize("martlet", ["martlet kv", "martlet"])
def test_a_prefix_with_keys_is_not_chosen(martlet, shell, tmp_path):
    (tmp_path / "f.csv").write_text("id,n\n1,new\n")
    shell(f"{martlet} put f/1 old && {martlet} put f-2/1 old")
    refusal = shell(f"{martlet} import f.csv", 65)
    assert "prefix_not_empty" in refusal.messages
    shell(advice(refusal))
    assert re.findall("old|new", shell(f"{martlet} scan f").text) == ["old", "new", "old"]
    shell(f"{martlet} delete f/1 && {martlet} import f.csv")


def test_the_advice_for_pipes_keeps_two_tables_apart(node, shell):
    for name in ("customer", "order"):
        pipe = f"printf 'id,kind\\n1,{name}\\n' | "
        shell(pipe + advice(shell(f"{pipe}martlet kv import", 65)).replace("FILE", "-"))
    assert list(stored(node)) == ["rows-2/1", "rows/1"]


@pytest.mark.parametrize("text", ["key,note,value\na,x,1\n", '[{"key":"a","value":"1"}]'])
def test_entries_keep_their_keys(text, node, shell, tmp_path):
    (tmp_path / "f").write_text(text)
    assert shell("martlet kv import f").text == "1 entry imported\n"
    assert stored(node) == {"a": "1"}


@pytest.mark.parametrize(
    "text",
    [
        "Dear Ada,\nthank you.\nYours\n",
        "A=1,2\nB=3,4\n",
        'id\tnote\na\t"x\nb\ty"\nc\tz\n',
        "id,n\n1,2\n3,4\n5,6\n7\n",
        '{"a":1,"b":2}',
        '[{"kye":"a","value":"1"}]',
        '{"martlet_backup":1}\n{"key":"a","value":"1"}',
        '{"id":1}\n{"id":2}\n{"id":',
    ],
)
def test_other_files_are_refused_whole(text, node, shell, tmp_path):
    (tmp_path / "f").write_text(text)
    assert shell("martlet kv import f", 65).text == ""
    assert stored(node) == {}


@pytest.mark.parametrize(
    "command",
    [
        "martlet kv import f --key-column id",
        "gzip f && martlet kv import --key-column id < f.gz",
        "sed 4,2000d f | martlet kv import --key-column id",
    ],
)
@pytest.mark.parametrize("end", [b"1,Fran\x8dois\n", b"1,\xc3\xbc\n2,\xfc\n"])
def test_a_wrong_encoding_is_refused_before_the_first_write(command, end, node, shell, tmp_path):
    (tmp_path / "f").write_bytes(MANY.encode() + end)
    assert "encoding" in shell(command, 65).messages
    assert stored(node) == {}


def test_a_character_may_span_two_pieces_of_a_file(node, shell, tmp_path):
    """A file that was not UTF-8 would be refused before its first row."""
    lines = (f'{{"key":"{key}","value":"{"🐦" * 200_000}"}}\n' for key in "abc")
    (tmp_path / "f").write_text(" " + "".join(lines) + "{", "utf-8")
    assert "3 entries imported, then" in shell("martlet kv import f", 65).messages


@pytest.mark.parametrize(("word", "encoding"), [("François", "mac_roman"), ("Привет", "cp1251")])
def test_the_advised_encoding_fits_the_script(word, encoding, node, shell, tmp_path):
    (tmp_path / "f").write_text(f"id,word\n1,{word}\n", encoding)
    shell(advice(shell("martlet kv import f", 65)))
    assert [json.loads(row)["word"] for row in stored(node).values()] == [word]
