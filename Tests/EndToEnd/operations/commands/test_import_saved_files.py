"""A file as people save it gives the rows of its clean form, or is refused before any write."""

import gzip
import json
import re

import pytest

ROWS = "hat,10\ncap,20\nbag,5\n"
TABLE = "item,amount\n" + ROWS
STORED = [{"item": item, "amount": n} for item, n in [("hat", 10), ("cap", 20), ("bag", 5)]]
# More than the command keeps of a pipe in memory.
LONG = "id,note\n" + "".join(f"{n},{'x' * 30_000}\n" for n in range(10, 90))


def rows(node):
    return [json.loads(entry["value"]) for entry in node.get("/v1/scan")["entries"]]


def advice(run):
    return re.search(r"try: (.*)", run.messages)[1]


def error(run):
    return re.search(r"error\[.*", run.messages)[0]


@pytest.fixture
def load(node, shell, tmp_path):
    """Imports a text. A refusal must leave the node empty."""

    def run(text, options="", status=0):
        (tmp_path / "f").write_bytes(text if isinstance(text, bytes) else text.encode())
        done = shell(f"martlet kv import f {options}", status)
        assert status == 0 or rows(node) == []
        return done

    return run


@pytest.mark.parametrize(
    "options", ["", "--prefix t/ --row-numbers"], ids=["chosen keys", "row numbers"]
)
@pytest.mark.parametrize(
    ("text", "codes"),
    [
        ("Account:,Main\nPeriod:,March\n\n" + TABLE, ["title_skipped"]),
        ("Account:,Main\n" + TABLE, ["title_skipped"]),
        ("Report, by Ada, today\n\n" + TABLE, ["title_skipped"]),
        ("#logger, version 2, Oslo\n#\n# in euros\n" + TABLE, ["title_skipped"]),
        ("# a, b, c\n" * 150 + TABLE.replace(",", ";"), ["title_skipped"]),
        (TABLE + "Total,35\n", ["sums_skipped"]),
        (TABLE + "\nGRAND TOTAL:,35.00\n\nSource: the shop,\n", ["sums_skipped", "footer_skipped"]),
        ("item,amount\nTotal,35\n" + ROWS, ["sums_skipped"]),
        ("item,amount\nhat,10\ncap,20\nSubtotal,30\nbag,5\nTotal,35\n", ["sums_skipped"]),
        (TABLE + "\n3 rows selected\n", ["footer_skipped"]),
        (f"```csv\n{TABLE}```\n", ["title_skipped", "footer_skipped"]),
        (TABLE + "# end\n", ["footer_skipped"]),
        ("item,amount\n hat ,10\ncap,20 \nbag,5\n", ["spaces_removed"]),
        ("item,amount\nhat,10\nitem,amount\ncap,20\nbag,5\n", ["header_repeated"]),
        (TABLE.replace("\n", "\r\r\n") + ",\n", []),
        ("sep=:\n" + TABLE.replace(",", ":"), []),
    ],
    ids=range(16),
)
def test_lines_that_are_no_rows_are_skipped_and_named(text, codes, options, load, node):
    assert re.findall(r"warning\[(\w+)", load(text, options).messages) == codes
    assert rows(node) == STORED


@pytest.mark.parametrize(
    "text",
    [
        "name,amount\nShell,10\nTotal,7\nEni,5\n",
        "item,amount\nhat,10\ncap,20\nbag,30\n",
        "item,amount\nhat,10\ncap,20\nRed hat,\n",
        "#,item\n1,hat\n2,cap\n3,bag\n",
        "# x,y\n1,2\n3,4\n5,6\n",
        "name,code\n#1 fan,7\n#2 fan,8\nAda,9\n",
        "First Name,Last Name\nAda,King\nAlan,Turing\nKurt,Gödel\n",
        "5.1,3.5,setosa\n4.9,3.0,setosa\n6.3,3.3,virginica\n",
        "name\nAda\nname\nBob\n",
    ],
)
def test_rows_that_resemble_other_lines_are_stored(text, load, node):
    assert load(text).messages == ""
    assert len(rows(node)) == 3


@pytest.mark.parametrize(
    ("text", "cause", "counts"),
    [
        ("Chile,CL\nPeru,PE\nKenya,KE\n", "line 1", {"--header": 2, "--no-header": 3}),
        ("product,36,38\nhat,1,0\n", "line 1", {"--header": 1, "--no-header": 2}),
        ("Shop,Main\n" + TABLE, "line 2", {"--header-line 2": 3, "--header-line 1": 4}),
        ("Shop,Main\nYear,2026\n\n" + TABLE, "line 4", {"--header-line 4": 3}),
        ("title,Prices\ndate,today\nkey,value\na,1\n", "line 3", {"--header-line 3": 1}),
        (TABLE + "Total,99\n", "line 5", {"--footer-rows 1": 3, "--footer-rows 0": 4}),
        (TABLE + ",35\n", "line 5", {"--footer-rows 1": 3, "--footer-rows 0": 4}),
        (TABLE + "pin,7\nRazem,42\n", "line 6", {"--footer-rows 1": 4}),
        ("item,amount\nTotal,99\n" + ROWS, "line 2", {"--footer-rows 0": 4}),
        (TABLE + "Total,35\nSource: shop,\n", "line 6", {"--footer-rows 1": 3}),
        (TABLE + "Total,35\nAverage,11.7\n", "line 6", {"--footer-rows 1": 3}),
        (TABLE + "Total,99\nAverage,33\n", "line 5", {"--footer-rows 2": 3}),
        (TABLE + "Total sales,35\n", "line 5", {"--footer-rows 1": 3}),
        (TABLE + "Total,\n", "line 5", {"--footer-rows 1": 3}),
        ("a,b\n1,2\n3,4\n\nc,d,e\n" + "5,6,7\n" * 3, "line 5", {"--header-line 5": 3}),
        ('id\tnote\na\t"x\nb\ty"\n', "line 2", {"--quotes": 1, "--no-quotes": 2}),
        ('id\tnote\na\t"x" y\nb\tz\n', "line 2", {"--no-quotes": 2}),
    ],
)
def test_an_option_chooses_between_two_readings(text, cause, counts, load, node, shell):
    refusal = load(text, status=65)
    assert f"]: {cause}: " in error(refusal)
    for option, count in counts.items():
        assert option in advice(refusal)
        shell(f"martlet kv import f {option}")
        assert len(rows(node)) == count
        node.succeed("POST", "/v1/delete-range", {"all": True})


def column(*cells):
    return "id;x\n" + "".join(f"{number};{cell}\n" for number, cell in enumerate(cells, 1))


@pytest.mark.parametrize(
    ("cells", "options", "values"),
    [
        (["19,90", "1.249,00", "1.500"], "", [19.9, 1249, 1500]),
        (["1,234", "1,234.5"], "", [1234, 1234.5]),
        (["1.234", "1.234.567"], "", [1234, 1234567]),
        (["1\u00a0234,5", "12 000", "1'000"], "", [1234.5, 12000, 1000]),
        (["(5.25)", "5.25-", "\u22125", "+1.5"], "", [-5.25, -5.25, -5, 1.5]),
        (["1.234", "999"], "--decimal-mark comma", [1234, 999]),
        (["1.234", "999"], "--decimal-mark point", [1.234, 999]),
        (["03.01.2027", "24.12.2026"], "", ["2027-01-03", "2026-12-24"]),
        (["1/3/2027", "12/24/2026", ""], "", ["2027-01-03", "2026-12-24", None]),
        (["01/01/2027"], "--date-order ymd", ["2027-01-01"]),
        (["03/01/2027"], "--date-order mdy", ["2027-03-01"]),
        (["3 Jan 2027", "December 24, 2026"], "", ["2027-01-03", "2026-12-24"]),
        (["1/13/2027 12:05 AM"], "", ["2027-01-13T00:05:00"]),
        (["13 Jan 2027 6:00:01 pm"], "", ["2027-01-13T18:00:01"]),
        (["24.12.55", "03.01.27"], "--years-from 1950", ["1955-12-24", "2027-01-03"]),
    ],
)
def test_a_column_gets_its_one_reading(cells, options, values, load, node):
    assert load(column(*cells), options).messages == ""
    assert [row["x"] for row in rows(node)] == values


@pytest.mark.parametrize(
    "cells",
    [["555 123 456"], ["192.168.100.200"], ["1.2.10"], ["31.02.2026"], ["(1)"], ["1,5", "n.a."]],
)
def test_codes_stay_text(cells, load, node):
    load(column(*cells))
    assert [row["x"] for row in rows(node)] == cells


def test_another_column_tells_the_spelling(load, node):
    load("id;price;count;due;paid\n1;19,90;1.200;24.12.2026;03.01.2027\n")
    assert rows(node) == [
        {"id": 1, "price": 19.9, "count": 1200, "due": "2026-12-24", "paid": "2027-01-03"}
    ]


def test_a_decimal_comma_puts_the_day_first(load, node):
    load("id;price;paid\n1;19,90;03.01.2027\n")
    assert rows(node) == [{"id": 1, "price": 19.9, "paid": "2027-01-03"}]


@pytest.mark.parametrize("cells", ["19.90;03/01/2027", "19,90;03/01/27"])
def test_other_numbers_or_short_years_leave_the_order_open(cells, load):
    assert "--date-order" in error(load(f"id;price;paid\n1;{cells}\n", status=65))


@pytest.mark.parametrize(
    ("cells", "cause"),
    [
        (["1.234", "999"], '"1.234" in line 2 .* --decimal-mark'),
        (["03.01.2027", "04.02.2027"], '"03.01.2027" in line 2 .* --date-order'),
        (["24-Dec-26"], '"24-Dec-26" in line 2 .* --years-from'),
        (["1,5", "1.5"], '"1.5" in line 3 .* --text-column'),
        (["24/12/2026"] * 200 + ["12/24/2026"], '"12/24/2026" in line 202 .* --text-column'),
    ],
)
def test_a_column_with_two_readings_is_refused(cells, cause, load, node, shell):
    refusal = load(column(*cells), status=65)
    assert re.search(cause, error(refusal))
    shell(advice(refusal))
    assert len(rows(node)) == len(cells)


@pytest.mark.parametrize(
    ("word", "codec", "name"),
    [
        ("Łódź", "cp1250", "WINDOWS-1250"),
        ("Jörg €", "cp1252", "cp1252"),
        ("🐦", "utf-16", "UTF-16"),
        ("Ada", "utf-16-le", "UTF-16LE"),
        ("東京", "shift_jis", "SHIFT_JIS"),
        ("שלום", "cp1255", "WINDOWS-1255"),
    ],
)
def test_another_encoding_has_to_be_named(word, codec, name, load, node, shell):
    refusal = load(f"id,name\r\n1,{word}".encode(codec), status=65)
    assert re.search(f"line {1 if '16' in codec else 2} .*--encoding", error(refusal))
    shell(advice(refusal).replace("NAME", name))
    assert rows(node) == [{"id": 1, "name": word}]


@pytest.mark.parametrize("name", ["nonsense", "UTF-8//IGNORE", "''"])
def test_an_unknown_encoding_is_refused(name, load):
    assert "iconv -l" in advice(load(TABLE, f"--encoding {name}", 64))


@pytest.mark.parametrize("source", ["< f", "< <(cat f)", "< <(gzip -c f)"])
@pytest.mark.parametrize(
    ("last", "cause"),
    [(b"99,\xfc", "not text in UTF-8"), (b"10,x", "of an earlier row"), (b"99,x,y", "more cells")],
)
def test_the_last_line_stops_the_first_write(last, cause, source, node, programs, tmp_path):
    (tmp_path / "f").write_bytes(LONG.encode() + last)
    command = f"martlet kv import --prefix t/ --key-column id {source}"
    assert re.search(f"line 82.* {cause}", error(programs.run("bash", "-c", command, status=65)))
    assert rows(node) == []


def test_a_row_that_outgrows_a_value_stops_the_first_write(load):
    text = f"id,note\n1,{'x' * 600_000}\n2,{chr(1) * 800_000}\n"
    refusal = load(gzip.compress(text.encode()), "--key-column id", 65)
    assert "line 3: its value is larger" in error(refusal)


def test_a_doubt_does_not_decide_on_the_key(load, node, shell):
    shell(advice(load("id,amount\n1,10\n2,20\n,30\n", status=65)))
    assert [entry["key"] for entry in node.get("/v1/scan")["entries"]] == ["f/1", "f/2"]


def test_spaces_can_be_kept(load, node):
    load('id,name\n1, Ada\n2," Bob"\n', "--keep-spaces")
    assert [row["name"] for row in rows(node)] == [" Ada", " Bob"]


def test_the_removed_spelling_of_the_prefix_names_the_other(load):
    assert "--prefix" in load(TABLE, "--key-prefix t/", 64).messages


@pytest.mark.parametrize("cell", ["10", "TRUE", "24.12.2026"])
def test_new_rows_get_no_type_that_the_stored_ones_lack(node, shell, tmp_path, cell):
    for number in 1, 2, 3:
        (tmp_path / f"f{number}").write_text(f"id,day,a\nn{number},2026-01-02,{cell}\n")
    command = "martlet kv import --prefix t/ --key-column id"
    shell(f"{command} f1 --no-types")
    refused = shell(f"{command} f2", 65)
    assert '"a" as text' in error(refused) and len(rows(node)) == 1
    shell(advice(refused))
    shell(f"{command} f3 --types")
    assert [row["a"] == cell for row in rows(node)] == [True, True, False]


def test_a_repeated_key_is_found_among_more_keys_than_the_command_remembers(load):
    descending = "".join(f"{n},x\n" for n in range(3_100_000, 0, -1))
    refused = load(f"id,a\n{descending}5,y\n", "--prefix t/ --key-column id", 65)
    assert "line 3100002" in error(refused)
