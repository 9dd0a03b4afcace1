"""`martlet kv import` turns CSV and JSON records into tables, and its advice can be pasted."""

import csv
import json
import re

import pytest

IMPORT = "martlet kv import --prefix t/"
LONG = "505874924095815681123456789"
RECORD = f'{{"id":1,"n":{LONG},"price":1.10,"entries":[{{"a":"ü"}}],"tags":["a","id","b"]}}'

# The name of each column, its type, its cells and their JSON.
TYPED = [
    ("id", "int64", ["1", "2"], ["1", "2"]),
    ("long", "decimal(38,0)", [LONG, "0"], [LONG, "0"]),
    ("price, net", "decimal(38,2)", ["1.10", " -.5 "], ["1.10", "-0.5"]),
    ("weight", "decimal(38,3)", ["1.234", "0.125"], ["1.234", "0.125"]),
    ("small", "float64", ["1e-30", "1.5E3"], ["1e-30", "1.5E3"]),
    ("paid", "bool", ["TRUE", "False"], ["true", "false"]),
    ("gap", "int64", ["", "1"], ["null", "1"]),
    ("unsure", "bool", ["true", "NA"], ["true", "null"]),
    ("day", "date", ["1815/12/10", ""], ['"1815-12-10"', "null"]),
    ("local", "timestamp_ntz", ["2026-01-02 3:04", ""], ['"2026-01-02T03:04:00"', "null"]),
    (
        "time",
        "timestamp",
        ["2026-01-02 03:04:05.123456+01", "2026-01-02 03:04:05 UTC"],
        ['"2026-01-02T03:04:05.123456+01:00"', '"2026-01-02T03:04:05Z"'],
    ),
    ("country", "text", ["NA", 'ü\n"'], ['"NA"', r'"ü\n\""']),
]
UNTYPED = {
    "zip": ["10115", "01067"],
    "phone": ["+4930123", "+4940123"],
    "colour": ["314659", "557e90"],
    "leap": ["2024-02-29", "2026-02-29"],
    "zones": ["2026-01-02 03:04", "2026-01-02 03:04Z"],
    "mixed": ["1.0", "true"],
    "money": ["$5", "$6"],
}


def stored(node, key):
    return node.send("GET", f"/v1/kv/t/{key}").text


def advice(text):
    return re.search(r"try: (martlet .*)", text)[1]


def save(path, columns, encoding="utf-8", **dialect):
    with path.open("w", newline="", encoding=encoding) as file:
        csv.writer(file, **dialect).writerows([columns, *zip(*columns.values(), strict=True)])


@pytest.mark.parametrize(
    "form", [{}, {"delimiter": "\t", "encoding": "utf-16", "quoting": csv.QUOTE_ALL}]
)
def test_cells_get_their_types(form, node, shell, tmp_path):
    save(tmp_path / "f", {name: cells for name, _, cells, _ in TYPED}, **form)
    done = shell(f"{IMPORT} f --key-column id --encoding {form.get('encoding', 'utf-8')}")
    assert ", ".join(f"{name}:{kind}" for name, kind, _, _ in TYPED) in done.text
    assert '"NA" in line 3 become null' in done.messages
    for row in (0, 1):
        members = ",".join(f'"{name}":{values[row]}' for name, _, _, values in TYPED)
        assert stored(node, row + 1) == f"{{{members}}}"
    assert shell(advice(done.text)).text.startswith(f"1\t{LONG}\t1.234\t")


def test_columns_without_a_type_stay_text(node, shell, tmp_path):
    columns = {"id": ["1", "2"]} | UNTYPED
    save(tmp_path / "f", columns, delimiter=";")
    done = shell(f"{IMPORT} f --key-column id --text-column ID --json")
    assert json.loads(done.text)["columns"] == [{"name": name, "type": "text"} for name in columns]
    assert re.findall(r'"(\w+)" stays text', done.messages) == list(UNTYPED)
    assert json.loads(stored(node, 1)) == {name: cells[0] for name, cells in columns.items()}


def test_the_last_row_of_a_pipe_counts(node, shell, tmp_path):
    rows = "".join(f"{number},10115,{'x' * 30_000}\n" for number in range(80))
    (tmp_path / "f").write_text(f"id,zip,text\n{rows}80,01067,x")
    command = f"{IMPORT} --key-column id"
    assert "set TMPDIR" in shell(f"cat f | TMPDIR=absent {command}", 74).messages
    assert node.send("GET", "/v1/kv/t/1").status == 404
    shell(f"mkdir copies && cat f | TMPDIR=copies {command} && rmdir copies")
    assert stored(node, 1).startswith('{"id":1,"zip":"10115",')


@pytest.mark.parametrize("title", ["", "[Report]\n", '{"saved":"today"}\n'])
def test_cells_stay_text_on_request(title, node, shell, tmp_path):
    (tmp_path / "f").write_text(f"{title}[n],id\n9.4,1\n")
    done = shell(f"{IMPORT} f --key-column id --no-types")
    assert (done.text, stored(node, 1)) == ("1 entry imported\n", '{"[n]":"9.4","id":"1"}')
    shell(f"{IMPORT} f --key-column id --replace --types")
    assert stored(node, 1) == '{"[n]":9.4,"id":1}'


@pytest.mark.parametrize(
    ("text", "options"),
    [
        (f'{RECORD}\r\n{{"id":"b"}}', "--key-column id"),
        ("\ufeff[\n" + RECORD.replace(",", ",\n  ") + "\n]", "--key-column id --types"),
        (f'{{"entries":[{RECORD}],"total":1}}', "--key-column id --records entries"),
        (f'{{"1":{RECORD}}}', "--names-as-keys"),
        (f'{{"key":1,"value":{RECORD}}}', ""),
    ],
)
def test_json_keeps_every_digit(text, options, node, shell, tmp_path):
    (tmp_path / "f").write_text(text, "utf-8")
    messages = shell(f"{IMPORT} f {options}").messages
    assert "--types has no effect" in messages if "--types" in options else messages == ""
    assert stored(node, 1) == RECORD


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ('{"name":"Ada","ID":1}', "--key-column id"),
        ('{"data":[{"id":1}]}', "--key-column id"),
        ('{"data":[{"id":1}]}', "--key-column id --records rows"),
        ('{"_id":{"n":"1"}}', "--key-column _id"),
    ],
)
def test_the_advice_imports_the_file(text, options, node, shell, tmp_path):
    (tmp_path / "f").write_text(text)
    done = shell(advice(shell(f"{IMPORT} f {options}", 65).messages))
    assert stored(node, 1) in text
    assert "1" in shell(advice(done.text)).text


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ('{"id":"1"}', 'line 2 has the key "t/1" of an earlier row'),
        ('{"id":null}', 'line 2: its "id" is empty'),
        ('{"n":2}', 'line 2: it has no member "id"'),
        ('{"id":2,"n":NaN}', "line 2: it is not well-formed"),
        ("[2]", "line 2: it is not a JSON object"),
        ('{"id":2', "line 2 has no end"),
    ],
)
def test_a_message_names_the_record(line, message, node, shell, tmp_path):
    (tmp_path / "f").write_text(f"{RECORD}\n{line}")
    assert message in shell(f"{IMPORT} f --key-column id", 65).messages
    assert node.get("/v1/count")["count"] == 0


def test_json_after_a_comment_is_not_taken_for_a_table(shell, tmp_path):
    (tmp_path / "f").write_text('// saved today\r\n[{"id":1,"n":2}]')
    assert "text precedes the JSON" in shell(f"{IMPORT} f --key-column id", 65).messages
