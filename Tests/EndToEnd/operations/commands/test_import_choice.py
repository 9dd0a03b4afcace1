"""`martlet kv import FILE` chooses the options for a table, and writes nothing that it refuses."""

import gzip
import json
import re

import pytest
from harness.proxy import Proxy, problem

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
        ("a.csv", "id,n\n7,1.50\n", "a/ --key-column id", "a/7", '{"id":7,"n":1.50}'),
        ("a.1.tsv.gz", "n\n1\n", "a.1/ --row-numbers", f"a.1/{FIRST}", '{"n":1}'),
        ("a", "id\n1\n1\n", "a/ --row-numbers", f"a/{FIRST}", '{"id":1}'),
        ("a", PADDED, "a/ --row-numbers", f"a/{FIRST}", '{"id":1}'),
        ("a", "id\n10\n1\n", "a/ --key-column id --pad-keys 10", f"a/{FIRST}", '{"id":1}'),
        (
            "a",
            "1,2\n3,4\n",
            "a/ --row-numbers --no-header",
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
    report = json.loads(shell("martlet kv import f --json").text)
    assert report["chosen_options"] == f"--prefix f/ {option}"
    assert (report["prefix"], report["keys"]) == ("f/", 2001)


@pytest.mark.parametrize("martlet", ["martlet kv", "martlet raw"])
def test_a_prefix_with_keys_is_not_chosen(martlet, shell, tmp_path):
    (tmp_path / "f.csv").write_text("id,n\n1,new\n")
    shell(f"{martlet} put f/1 old && {martlet} put f-2/1 old")
    refusal = shell(f"{martlet} import f.csv", 65)
    assert "prefix_not_empty" in refusal.messages
    shell(advice(refusal))
    assert re.findall("old|new", shell(f"{martlet} scan f").text) == ["old", "new", "old"]
    shell(f"{martlet} delete f/1 && {martlet} import f.csv")


def orders(*ids):
    return "id,amount\n" + "".join(f"{number},5\n" for number in ids)


@pytest.mark.parametrize(
    ("old", "options", "new"),
    [
        ([998, 999], "", [998, 999, 1000]),
        ([9, 10], "--prefix f/ --key-column id --pad-keys 3", [9, 10, 11]),
        ([9, 10], "", [9, 10, 11]),
        ([7, 7, 7], "", [7, 8]),
    ],
)
def test_the_advised_update_keeps_the_form_of_the_keys(old, options, new, node, shell, tmp_path):
    (tmp_path / "f").write_text(orders(*old))
    shell(f"martlet kv import f {options}")
    (tmp_path / "f").write_text(orders(*new).replace(",5", ",6"))
    command = advice(shell("martlet kv import f", 65))
    shell(command.replace("--prefix f-2/", re.search(r"or (--prefix .*), to update", command)[1]))
    assert sorted(json.loads(row)["id"] for row in stored(node).values()) == new


def test_no_update_is_advised_if_the_keys_have_to_change(shell, tmp_path):
    (tmp_path / "f").write_text(orders(7, 8))
    shell("martlet kv import f && echo 8,6 >> f")
    assert "delete it first" in advice(shell("martlet kv import f", 65))
    assert "delete it first" in advice(shell("martlet kv import f --prefix f/", 65))
    refusal = shell("martlet kv import f --prefix f/ --key-column id", 65)
    assert "the prefix has keys" in advice(refusal)


@pytest.mark.parametrize(
    ("text", "count", "first"),
    [
        ("id,a,b\n1,x,y\n2,key,value\n3,z,y\n", 3, '{"id":1,"a":"x","b":"y"}'),
        ("title:,Prices\ndate:,today\nkey,value\na,1\n", 1, "1"),
        ("place,2025,2026\nRome,1,0\n", 1, '{"place":"Rome","2025":1,"2026":0}'),
    ],
)
def test_the_header_is_found(text, count, first, node, shell, tmp_path):
    (tmp_path / "f").write_text(text)
    shell("martlet kv import f")
    rows = list(stored(node).values())
    assert (len(rows), rows[0]) == (count, first)


def test_the_user_decides_on_a_header_that_lacks_a_cell(node, shell, tmp_path):
    (tmp_path / "f").write_text("mpg,gears\nFiat,32.4,4\nVolvo,21.4,4\n")
    refusal = shell("martlet kv import f", 65)
    assert "the header has 2 cells" in refusal.messages
    shell(advice(refusal))
    assert stored(node)[f"f/{FIRST}"] == '{"column_1":"Fiat","mpg":32.4,"gears":4}'


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ('"x"\n"a",1\n"b",2\n', ""),
        ('"x"\n"a",1\n"b",2\n', "--prefix f/ --key-column x"),
        ('"x"\n"a",1\n"b",2\n', "--prefix f/ --row-numbers"),
        ("x\na\tc\nb\td\n", ""),
    ],
)
def test_row_names_beside_a_single_column(text, options, node, shell, tmp_path):
    (tmp_path / "f").write_text(text)
    shell(advice(shell(f"martlet kv import f {options}", 65)))
    rows = [json.loads(row) for row in stored(node).values()]
    assert [(row.pop("column_1"), *row) for row in rows] == [("a", "x"), ("b", "x")]


def test_row_names_reveal_the_separator_of_a_single_column(node, shell):
    shell(r"printf 'x\na\tc\n' | martlet kv import - --key-column x --row-names")
    assert stored(node) == {"c": '{"column_1":"a","x":"c"}'}


def test_a_time_that_is_too_exact_names_the_limit(shell, tmp_path):
    (tmp_path / "f").write_text("id,at\n1,2026-12-24T18:00:00.1234567Z\n")
    assert "more than six digits" in shell("martlet kv import f").messages


def test_the_advice_for_pipes_keeps_two_tables_apart(node, shell):
    for name in ("customer", "order"):
        pipe = f"printf 'id,kind\\n1,{name}\\n' | "
        shell(pipe + advice(shell(f"{pipe}martlet kv import", 65)).replace("FILE", "-"))
    assert list(stored(node)) == ["rows-2/1", "rows/1"]


@pytest.mark.parametrize("text", ["Value,key\n1,a\n", '[{"key":"a","value":"1"}]'])
def test_entries_keep_their_keys(text, node, shell, tmp_path):
    (tmp_path / "f").write_text(text)
    assert shell("martlet kv import f").text == "1 entry imported\n"
    assert stored(node) == {"a": "1"}


def test_further_columns_make_a_table(node, shell, tmp_path):
    (tmp_path / "f").write_text("service,key,value\nshop,colour,red\nblog,colour,green\n")
    assert "would lose" in shell("martlet kv import f --prefix t/", 65).messages
    shell("martlet kv put colour blue && martlet kv import f")
    assert stored(node) == {
        "colour": "blue",
        f"f/{FIRST}": '{"service":"shop","key":"colour","value":"red"}',
        "f/0000000002": '{"service":"blog","key":"colour","value":"green"}',
    }


@pytest.mark.parametrize("options", ["", "--prefix f/"])
def test_the_same_command_completes_an_interrupted_import(options, node, shell, tmp_path):
    (tmp_path / "f").write_text(orders(8, 9, 10))
    shell(f"martlet kv import f {options}")
    complete = stored(node)
    shell(f"martlet kv delete f/0000000010 && martlet kv import f {options}")
    assert stored(node) == complete


def test_another_file_of_the_same_name_is_not_mixed_in(node, shell, tmp_path):
    (tmp_path / "f").write_text(orders(1, 2))
    shell("martlet kv import f")
    (tmp_path / "f").write_text(orders(2, 3))
    assert "prefix_not_empty" in shell("martlet kv import f", 65).messages
    assert list(stored(node)) == ["f/1", "f/2"]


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


def test_a_character_may_span_two_pieces_of_a_file(node, shell, tmp_path):
    value = "🐦" * 200_000
    lines = (f'{{"key":"{key}","value":"{value}"}}\n' for key in "abc")
    (tmp_path / "f").write_text(" " + "".join(lines), "utf-8")
    shell("martlet kv import f")
    assert stored(node) == dict.fromkeys("abc", value)


def test_a_failed_request_is_no_reason_to_delete_a_table(shell, node, tmp_path):
    (tmp_path / "f").write_text(orders(7, 8))
    shell("martlet kv import f")
    with Proxy(node) as proxy:
        proxy.is_write = lambda request: "reverse=true" in request.path
        proxy.steps = [problem(502, "gateway")]
        text = shell(f"martlet kv import f --url {proxy.url}", 69).messages
        proxy.shutdown()
    assert "not_martlet" in text and "delete" not in text
