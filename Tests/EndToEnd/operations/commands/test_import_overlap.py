"""An import replaces values only on request, and reports them and the prefix's other keys."""

import json
import re

import pytest
from harness import SMALL, Node, patience
from harness.proxy import Proxy


@pytest.fixture(params=["martlet kv", "martlet raw"])
def martlet(request, node):
    """The command for each key space. The fixture `node` empties only the versioned one."""
    node.succeed("POST", "/v1/raw/delete-range", {"all": True})
    return request.param


def advice(run, code):
    return re.search(rf"\[{code}\].*\n *try: (.*)", run.messages)[1]


def codes(run):
    return re.findall(r"warning\[(\w+)\]", run.messages)


@pytest.mark.parametrize("command", ["{} import f", "cat f | {} import", "{} import f --keep-last"])
def test_another_value_stops_the_first_write(command, martlet, shell, tmp_path):
    lines = "".join(f"k{number},new\n" for number in range(1001))
    (tmp_path / "f").write_text(f"key,value\n{lines}")
    shell(f"{martlet} put k1000 old")
    refusal = shell(command.format(martlet), 65)
    assert 'line 1002, with the key "k1000"' in refusal.messages
    assert shell(f"{martlet} scan").text == "k1000\told\n"
    shell(advice(refusal, "row_exists").replace("FILE", "f"))
    assert shell(f"{martlet} get k1000").text == "new"


@pytest.mark.parametrize(
    ("last", "fact"), [("old", "would replace another value"), ("k0", "of an earlier row")]
)
def test_a_long_pipe_of_json_stops_at_its_conflict(last, fact, martlet, shell, tmp_path):
    keys = [f"k{number}" for number in range(80)] + [last]
    lines = (json.dumps({"key": key, "value": f"{n:030000}"}) for n, key in enumerate(keys))
    (tmp_path / "f").write_text("\n".join(lines))
    shell(f"{martlet} put old 0")
    refusal = shell(f"cat f | TMPDIR=absent {martlet} import", 65)
    assert re.search(f"entries imported, then: line 81.* {fact}", refusal.messages)
    assert int(shell(f"{martlet} get {last}").text[-9:]) == 0
    # A pipe that may replace values is checked first.
    assert "TMPDIR" in shell(f"cat f | TMPDIR=absent {martlet} import --replace", 74).messages


def test_a_repeated_key_needs_a_decision(martlet, shell, tmp_path):
    (tmp_path / "f").write_text("key,value\na,1\nb,1\na,2\n")
    command = advice(shell(f"{martlet} import f", 65), "key_repeated")
    assert shell(f"{martlet} scan").text == ""
    for _ in range(2):
        assert shell(command).text == "3 entries imported; 2 keys stored\n"
    assert shell(f"{martlet} scan").text == "a\t2\nb\t1\n"


def test_an_equal_value_gets_its_expiry_but_neither_gains_nor_loses_one(martlet, shell):
    def load(key, seconds, status=0):
        shell(f"printf 'key,value,ttl_seconds\\n{key},1,{seconds}' | {martlet} import", status)
        return json.loads(shell(f"{martlet} get {key} --json").text).get("expires_at")

    shell(f"{martlet} put lasting 1")
    assert load("lasting", 600, 65) is None
    first = load("lease", 600)
    assert load("lease", "", 65) == first < load("lease", 6000)


def test_the_report_counts_replaced_values_and_other_keys(martlet, shell, tmp_path):
    (tmp_path / "old").write_text("key,value\na,1\nb,1\nc,1\nd,1\ne,1\nf,1\n")
    (tmp_path / "new").write_text("key,value\na,1\nb,2\nc,2\ng,2\n")
    assert shell(f"{martlet} put u 1 && {martlet} import old --prefix t/").messages == ""
    assert shell(f"{martlet} import old --prefix t/").messages == ""
    done = shell(f"{martlet} import new --prefix t/ --replace --json")
    assert (json.loads(done.text)["replaced"], json.loads(done.text)["other_keys"]) == (2, 3)
    assert '"t/" also has 3 keys' in done.messages
    assert "t/f" in shell(advice(done, "other_keys")).text


def test_only_the_json_counts_a_large_table(martlet, shell, tmp_path):
    (tmp_path / "old").write_text("key,value\n" + "".join(f"{n},1\n" for n in range(10_500)))
    (tmp_path / "new").write_text("key,value\nnew,1\n")
    shell(f"{martlet} import old --prefix t/")
    assert "at least 10000 keys" in shell(f"{martlet} import new --prefix t/").messages
    done = shell(f"{martlet} import new --prefix t/ --json")
    assert json.loads(done.text)["other_keys"] == 10_500


@pytest.mark.parametrize("prefix", ["", "--prefix t/"])
def test_the_advice_restores_the_replaced_values(prefix, shell, tmp_path):
    (tmp_path / "customers").write_text("id,name\na,Ada\n")
    (tmp_path / "orders").write_text("id,item\na,hat\nb,cap\n")
    command = f"martlet kv import {prefix} --key-column id"
    shell(f"{command} customers")
    before = shell("martlet kv scan").text
    report = shell(f"{command} orders --replace").text
    assert re.search('1 value replaced, beginning with "(t/)?a"', report)
    undo = re.search("undo: (.*)", report)[1]
    shell(undo.replace("--dry-run", "" if prefix else "--yes"))
    assert shell("martlet kv scan").text == before


def test_a_lost_response_hides_no_replacement(node, shell, tmp_path):
    (tmp_path / "f").write_text("key,value\na,2\n")
    shell("martlet kv put a 1")
    with Proxy(node) as proxy:
        proxy.is_write = lambda request: request.command == "POST"
        proxy.steps = [None, "lose"]
        done = shell(f"martlet kv import f --replace --json --url {proxy.url}")
        proxy.shutdown()
    assert (json.loads(done.text)["replaced"], len(proxy.writes)) == (1, 3)


def test_values_that_exceed_one_response_are_counted(martlet, shell, tmp_path):
    (tmp_path / "large").write_text("x" * (4 << 20))
    (tmp_path / "f").write_text("key,value\n" + "".join(f"{key},1\n" for key in "abcde"))
    shell(f"for key in a b c d e; do {martlet} put $key < large; done")
    assert json.loads(shell(f"{martlet} import f --replace --json").text)["replaced"] == 5


@pytest.mark.parametrize("cores", ["1", "8"])
def test_more_values_than_a_core_can_send_are_counted(cores, start, shell, tmp_path):
    node = start("--cores", cores)
    for key in range(17):
        node.succeed("PUT", f"/v1/kv/{key}", bytes(4 << 20))
    (tmp_path / "f").write_text("key,value\n" + "".join(f"{key},1\n" for key in range(17)))
    done = shell(f"martlet kv import f --replace --json --url {node.url}")
    assert json.loads(done.text)["replaced"] == 17


def import_beside(write, node, shell, status):
    """Imports f.csv without options, and calls `write` between its choice and its first write."""

    def is_post(request):
        if request.command == "POST" and not proxy.writes:
            write()
        return request.command == "POST"

    with Proxy(node) as proxy:
        proxy.is_write = is_post
        done = shell(f"MARTLET_URL={proxy.url} martlet kv import f.csv", status)
        proxy.shutdown()
    return done


@pytest.mark.parametrize(("column", "key"), [("id", "1"), ("n", "0000000001")])
def test_two_imports_that_choose_one_prefix_replace_no_row(column, key, node, shell, tmp_path):
    (tmp_path / "f.csv").write_text(f"{column},name\n1,mine\n")
    (tmp_path / "f.tsv").write_text(f"{column}\tname\n1\tother\n")
    refusal = import_beside(lambda: shell("martlet kv import f.tsv"), node, shell, 65)
    assert "row_exists" in refusal.messages
    assert "other" in shell(f"martlet kv get f/{key}").text


def test_two_imports_that_choose_one_prefix_report_the_mixture(node, shell, tmp_path):
    (tmp_path / "f.csv").write_text("id,name\n1,mine\n")
    (tmp_path / "f.tsv").write_text("id\tname\n2\tother\n")
    done = import_beside(lambda: shell("martlet kv import f.tsv"), node, shell, 0)
    assert codes(done) == ["other_keys"]


@pytest.mark.parametrize("options", ["", "--replace", "--replace --pad-keys 1"])
def test_the_rows_of_a_longer_version_stop_it_until_pruned(martlet, options, shell, tmp_path):
    (tmp_path / "f").write_text("name\n" + "x\n" * 2200)
    command = f"{martlet} import f --prefix t/ --row-numbers {options}"
    shell(f"{command} && {martlet} put t/1234567890 other && sed -i '4,$d' f")
    pruned = shell(advice(shell(command, 65), "rows_remain"))
    assert pruned.text.startswith("2 entries imported; 2198 later rows deleted\n")
    assert codes(pruned) == ["other_keys"]
    shell(f": > f && {command} --prune")
    assert shell(f"{martlet} count t/").text == "3\n"


@pytest.fixture
def own_node(programs, tmp_path):
    """A node whose tokens disturb no other test."""
    with Node(tmp_path / "node", *SMALL) as started:
        programs.url = started.url
        yield started


@pytest.mark.usefixtures("own_node")
@pytest.mark.parametrize(
    ("rights", "status", "replaced"),
    [("--write kv:t/", 77, None), ("--read kv:t/ --write kv:t/", 65, 1)],
)
def test_a_replacing_import_needs_no_right_to_read(rights, status, replaced, shell, tmp_path):
    (tmp_path / "f").write_text("key,value\nt/a,2\n")
    shell(f"""
        martlet kv put t/a 1
        martlet token create admin --role admin --file admin
        martlet token create loader {rights} --file loader --token-file admin""")
    command = "martlet kv import f --token-file loader"
    assert "--replace" in shell(command, status).messages
    assert shell("martlet kv get t/a --token-file admin").text == "1"
    assert json.loads(shell(f"{command} --replace --json").text).get("replaced") == replaced
    assert shell("martlet kv get t/a --token-file admin").text == "2"


@pytest.mark.usefixtures("own_node")
@pytest.mark.parametrize(
    ("limit", "options", "expected"),
    [
        # The reads of these imports would delay their writes by minutes.
        ("--requests-per-second 5", "--prefix t/ --key-column id --replace", []),
        ("--bytes-per-second 2KiB", "--prefix t/ --key-column id --replace", []),
        ("--requests-per-second 5", "--prefix new/ --row-numbers", []),
        ("--requests-per-second 5", "", ["keys_uncounted"]),
    ],
)
def test_a_report_leaves_the_limit_to_the_writes(limit, options, expected, shell, tmp_path):
    done = import_with_limit(limit, options, shell, tmp_path)
    assert codes(done) == expected


@pytest.mark.usefixtures("own_node")
def test_an_import_waits_for_its_limit_beyond_the_timeout(shell, tmp_path):
    """Rows among other keys are read first, which uses the rate of four timeouts."""
    limit = f"--requests-per-second {round(900 / patience(4))}"
    options = f"--prefix t/ --key-column id --timeout {patience(1)}s"
    import_with_limit(limit, options, shell, tmp_path)
    assert shell("martlet kv count t/ --token-file admin").text == "901\n"


def import_with_limit(limit, options, shell, folder):
    (folder / "f").write_text("id,item\n" + "".join(f"sale-{n},hat\n" for n in range(900)))
    shell(f"""
        martlet kv put t/sale-1x old
        martlet token create admin --role admin --file admin
        martlet token create job --read kv: --write kv: {limit} --file job --token-file admin""")
    done = shell(f"martlet kv import f {options} --token-file job --json")
    assert json.loads(done.text)["keys"] == 900
    return done


def test_no_advice_names_a_prefix_that_has_keys(node, shell, tmp_path):
    (tmp_path / "f.csv").write_text("id,n\n1,new\n")
    for name in ["f", *(f"f-{number}" for number in range(2, 21))]:
        node.succeed("PUT", f"/v1/kv/{name}/1", b"old")
    shell(advice(shell("martlet kv import f.csv", 65), "prefix_not_empty"))
    assert "new" not in shell("martlet kv scan f").text


@pytest.mark.usefixtures("own_node")
@pytest.mark.parametrize(
    ("rights", "words"),
    [
        ("--write kv:f/", "may not read .* check that the prefix is empty"),
        ("--read kv:f/ --write kv:f/", "import --prefix EMPTY_PREFIX/"),
    ],
)
def test_the_advice_admits_that_a_token_finds_no_empty_prefix(rights, words, shell, tmp_path):
    (tmp_path / "f.csv").write_text("id,n\n1,new\n")
    shell(f"""
        martlet kv put f/1 old
        martlet token create admin --role admin --file admin
        martlet token create loader {rights} --file loader --token-file admin""")
    refusal = shell("MARTLET_TOKEN_FILE=loader martlet kv import f.csv", 65)
    assert re.search(words, refusal.messages, re.DOTALL)
