"""A folder of JSON values as a table: its columns, clauses, pages and curl command."""

import json
import subprocess

from harness import WAIT_SECONDS, clean_environment

CELLS = "#table td"
KEYS = "#table td:first-child"


def fill(node, prefix, values):
    puts = [{"op": "put", "key": f"{prefix}{n:03}", "value": v} for n, v in enumerate(values)]
    node.succeed("POST", "/v1/txn", {"then": puts})


def apply(page, button, **fields):
    page.click("#table button", button)
    script = """
        for (const [name, value] of Object.entries(arguments[0])) {
            const input = document.querySelector(`dialog [name=${name}]`);
            input.value = value;
            input.dispatchEvent(new Event("change"));
        }
    """
    page.run(script, fields)
    page.click("dialog button", "Apply")
    page.wait("dialog", [])


def rows_from_curl(page):
    [command] = page.texts("#command")
    environment = clean_environment() | {"no_proxy": "127.0.0.1"}
    output = subprocess.check_output(["sh", "-c", command], env=environment, timeout=WAIT_SECONDS)
    return json.loads(output, parse_int=str, parse_float=str)["rows"]


def test_rows_are_filtered_grouped_and_summed_with_every_digit(page, node):
    # Only a value after the sample has decimal places.
    values = [f'{{"via":"air","count":{n},"amount":1}}' for n in range(101)]
    fill(node, "sums/", [*values, '{"via":"rail","amount":12345678901234567890.25}'])
    page.open(f"{node.url}/ui/#/keys?prefix=sums/")
    page.click("button", "Table")
    page.wait(KEYS, [f"sums/{n:03}" for n in range(100)])
    page.click("#table button", "Next")
    last = ["sums/101", "rail", "NULL", "12345678901234567890.25"]
    page.wait(CELLS, ["sums/100", "air", "100", "1", *last])

    apply(page, "Sum…", column="amount")
    page.wait(CELLS, ["102", "12345678901234567991.25"])
    apply(page, "Group…", column="count")
    page.click("#table button", "Next")
    page.wait(CELLS, ["100", "1", "1.00", "NULL", "1", last[3]])
    page.click(".clause", "group by count")
    apply(page, "Group…", column="via")
    apply(page, "Filter…", column="amount", op="gt", value="12345678901234567890.24")
    page.wait(CELLS, ["rail", "1", last[3]])
    assert rows_from_curl(page) == [{"via": "rail", "count": "1", "sum_amount": last[3]}]


def test_names_and_values_stay_text_in_the_table_and_in_its_command(page, node):
    name, text = "<img src=x>'$HOME,é", "<b>\"}]'`echo a`\\"
    row = {name: text, "__proto__": {"a": [1, {}]}, "": True}
    fill(node, "it's/", [json.dumps(row | {"_key": 1}), "{}"])
    page.open(f"{node.url}/ui/#/keys?prefix=it's/&as=table")
    apply(page, "Filter…", column=name, value=text)
    page.wait(CELLS, ["it's/000", text, '{"a":[1,{}]}', "true"])
    assert page.texts("#table th code") == ["_key", *row]
    assert page.texts("main img, main b") == []
    page.wait("#table .note", "Some members are left out")
    assert [found[name] for found in rows_from_curl(page)] == [text]


def test_a_value_that_does_not_fit_is_named_and_never_skipped_silently(page, node):
    fill(node, "mixed/", ['{"n":1e2}', '{"n":"7"}', '{"n":25e-1}'])
    page.open(f"{node.url}/ui/#/keys?prefix=mixed/&as=table")
    page.wait(f"{CELLS}:last-child", ["1e2", '"7"', "25e-1"])
    apply(page, "Sum…")
    page.wait("#table .notice", "mixed/001")
    page.click("#table a", "Open the key")
    page.wait("#key .value", '"7"')
    page.send("/back", {})
    page.wait("#table .notice", "mixed/001")
    # This number has more places than any in the sample, and still has to count.
    fill(node, "mixed/late", ['{"n":0.001}'])
    page.click("button", "Read such values as NULL")
    page.wait(CELLS, ["4", "102.501000000000000000"])
    page.wait(".clause", "are NULL")


def test_a_filter_passes_regions_without_a_match_and_finds_a_binary_key(page, new_cluster):
    (node,) = cluster = new_cluster(1)
    cluster.split("far/5", "kv")
    fill(node, "far/", ['{"a":1}'] * 100)
    assert node.send("PUT", "/v1/kv/far/%FF", b'{"late":"2026-01-02"}').status == 200
    page.open(f"{node.url}/ui/#/keys?prefix=far/&as=table")
    apply(page, "Column…", column="late", type="date")
    apply(page, "Filter…", column="late", op="not_null")
    page.wait(CELLS, ["far/\\xff", "NULL", "2026-01-02"])


def test_a_title_sorts_the_whole_folder_or_its_groups(page, node):
    values = [json.dumps({"n": n, "odd": f"is {n % 2}", "tags": [n]}) for n in range(102)]
    fill(node, "sorted/", [*values, '{"n":0.5,"odd":"is 1"}'])
    numbers = f"{CELLS}:nth-child(2)"
    page.open(f"{node.url}/ui/#/keys?prefix=sorted/&as=table")
    page.wait("#table th button code", ["_key", "n", "odd"])
    page.click("th button code", "n")
    page.wait(numbers, lambda texts: texts[:3] == ["0.0", "0.5", "1.0"])
    page.click("th[aria-sort=ascending] button")
    page.wait(numbers, [f"{n}.0" for n in range(101, 1, -1)])
    page.click("#table button", "Next")
    page.wait(numbers, ["1.0", "0.5", "0.0"])
    assert rows_from_curl(page)[0]["_key"] == "sorted/101"

    apply(page, "Group…", column="odd")
    page.wait(".clause", ["group by odd"])
    page.click("th button code", "count")
    page.click("th[aria-sort=ascending] button")
    page.wait(CELLS, ["is 1", "52", "is 0", "51"])
    page.click(".clause", "group by odd")
    apply(page, "Filter…", column="tags", op="contains", value="7")
    page.wait(KEYS, ["sorted/007"])


def test_large_rows_are_sorted_in_a_smaller_number(page, node):
    fill(node, "large/", [json.dumps({"n": -n, "text": "x" * 10_000}) for n in range(900)])
    page.open(f"{node.url}/ui/#/keys?prefix=large/&as=table")
    page.click("th button code", "n")
    page.wait("#table .note", "Sorting shows the first 100 rows")
    assert page.texts(KEYS)[0] == "large/899"


def test_indexes_are_listed_and_a_table_names_its_own(page, new_cluster):
    (node,) = cluster = new_cluster(1)
    fill(node, "<b>/", [json.dumps({"n": n, "<i>": min(n, 48)}) for n in range(50)])
    cluster.command("index", "create", "by-n", "<b>/", "-c", "n:int64", "--descending", "n")
    cluster.command("index", "create", "one", "<b>/", "-c", "<i>:int64", "--unique", "--no-wait")
    scope = ["--per-folder", "--where", "n:int64.gt.1"]
    cluster.command("index", "create", "own", "<b>/", "-c", "<u>:text", *scope)
    page.open(f"{node.url}/ui/#/indexes")
    first = ["by-n", "<b>/", "n:int64 desc", "no", "Ready"]
    last = ["own", "<b>/", '<u>:text per folder where n:int64 gt "1"', "no", "Ready"]
    page.wait("#indexes td", [*first, "one", "<b>/", "<i>:int64", "yes", "Violated", *last])
    assert 'a value in "<u>"' in page.texts("#indexes .notice")[-1]
    page.wait("#indexes .notice a", ["<b>/048", "<b>/049"])
    page.click("#indexes td a")
    page.click("button", "Table")
    page.wait("#table .count", "50 keys read by a scan")
    apply(page, "Filter…", column="n", op="lt", value="2")
    apply(page, "Sum…", column="n", op="avg")
    page.wait(CELLS, ["2", "0.5"])
    page.wait("#table .count", "keys read with the index by-n")
