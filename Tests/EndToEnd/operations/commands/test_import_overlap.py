"""An import onto keys that exist reports what it has replaced, and what else the prefix has."""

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


def test_the_report_counts_replaced_values_and_other_keys(martlet, shell, tmp_path):
    (tmp_path / "old").write_text("key,value\na,1\nb,1\nc,1\nd,1\ne,1\nf,1\n")
    (tmp_path / "new").write_text("key,value\na,1\nb,2\nc,2\ng,2\n")
    assert shell(f"{martlet} put u 1 && {martlet} import old --prefix t/").messages == ""
    assert shell(f"{martlet} import old --prefix t/").messages == ""
    done = shell(f"{martlet} import new --prefix t/ --json")
    assert (json.loads(done.text)["replaced"], json.loads(done.text)["other_keys"]) == (2, 3)
    assert '2 keys that had other values, beginning with "t/b"' in done.messages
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
    undo = advice(shell(f"{command} orders"), "values_replaced")
    shell(undo.replace("--dry-run", "" if prefix else "--yes"))
    assert shell("martlet kv scan").text == before


def test_a_failed_import_reports_its_replacements(shell, tmp_path):
    (tmp_path / "f").write_text("key,value\na,2\nb\n")
    assert codes(shell("martlet kv put a 1 && martlet kv import f", 65)) == ["values_replaced"]


def test_a_lost_response_hides_no_replacement(node, shell, tmp_path):
    (tmp_path / "f").write_text("key,value\na,2\n")
    shell("martlet kv put a 1")
    with Proxy(node) as proxy:
        proxy.is_write = lambda request: request.command == "POST"
        proxy.steps = [None, "lose"]
        done = shell(f"martlet kv import f --json --url {proxy.url}")
        proxy.shutdown()
    assert (json.loads(done.text)["replaced"], len(proxy.writes)) == (1, 3)


def test_values_that_exceed_one_response_are_counted(martlet, shell, tmp_path):
    (tmp_path / "large").write_text("x" * (4 << 20))
    (tmp_path / "f").write_text("key,value\n" + "".join(f"{key},1\n" for key in "abcde"))
    shell(f"for key in a b c d e; do {martlet} put $key < large; done")
    assert json.loads(shell(f"{martlet} import f --json").text)["replaced"] == 5


@pytest.mark.parametrize("cores", ["1", "8"])
def test_more_values_than_a_core_can_send_are_counted(cores, start, shell, tmp_path):
    node = start("--cores", cores)
    for key in range(17):
        node.succeed("PUT", f"/v1/kv/{key}", bytes(4 << 20))
    (tmp_path / "f").write_text("key,value\n" + "".join(f"{key},1\n" for key in range(17)))
    assert json.loads(shell(f"martlet kv import f --json --url {node.url}").text)["replaced"] == 17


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
    shell(advice(refusal, "prefix_not_empty"))
    assert "other" in shell(f"martlet kv get f/{key}").text
    assert "mine" in shell(f"martlet kv get f-2/{key}").text


def test_two_imports_that_choose_one_prefix_report_the_mixture(node, shell, tmp_path):
    (tmp_path / "f.csv").write_text("id,name\n1,mine\n")
    (tmp_path / "f.tsv").write_text("id\tname\n2\tother\n")
    done = import_beside(lambda: shell("martlet kv import f.tsv"), node, shell, 0)
    assert codes(done) == ["other_keys"]


@pytest.mark.parametrize("options", ["", "--replace", "--replace --pad-keys 1"])
def test_the_rows_of_a_longer_version_are_named_and_pruned(martlet, options, shell, tmp_path):
    (tmp_path / "f").write_text("name\n" + "x\n" * 2200)
    command = f"{martlet} import f --prefix t/ --row-numbers {options}"
    shell(f"{command} && {martlet} put t/1234567890 other && sed -i '4,$d' f")
    done = shell(command)
    assert "still has 2198 rows" in done.messages
    pruned = shell(advice(done, "rows_remain"))
    assert pruned.text == "2 entries imported; 2198 later rows deleted\n"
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
    ("rights", "code"),
    [("--write kv:t/", "values_unchecked"), ("--read kv:t/ --write kv:t/", "values_replaced")],
)
def test_an_import_needs_no_right_to_read(rights, code, shell, tmp_path):
    (tmp_path / "f").write_text("key,value\nt/a,2\n")
    shell(f"""
        martlet kv put t/a 1
        martlet token create admin --role admin --file admin
        martlet token create loader {rights} --file loader --token-file admin""")
    assert codes(shell("martlet kv import f --token-file loader")) == [code]
    assert shell("martlet kv get t/a --token-file admin").text == "2"
    (tmp_path / "f").write_text("key,value\nt/a,3\n")
    assert codes(shell("martlet kv import f --token-file admin")) == ["values_replaced"]


@pytest.mark.usefixtures("own_node")
@pytest.mark.parametrize(
    ("limit", "options", "expected"),
    [
        # The reads of these imports would delay their writes by minutes.
        ("--requests-per-second 5", "--prefix t/ --key-column id", ["values_unchecked"]),
        ("--bytes-per-second 2KiB", "--prefix t/ --key-column id", ["values_unchecked"]),
        ("--requests-per-second 5", "--prefix new/ --row-numbers", []),
        ("--requests-per-second 5", "", ["keys_uncounted"]),
        ("--requests-per-second 100000", "--prefix t/ --key-column id", ["values_replaced"]),
    ],
)
def test_a_report_leaves_the_limit_to_the_writes(limit, options, expected, shell, tmp_path):
    done = import_with_limit(limit, options, shell, tmp_path)
    assert codes(done) == expected


@pytest.mark.usefixtures("own_node")
def test_an_import_waits_for_its_limit_beyond_the_timeout(shell, tmp_path):
    """Numbered rows beside other keys are read first, which uses the rate of four timeouts."""
    limit = f"--requests-per-second {round(900 / patience(4))}"
    options = f"--prefix t/ --row-numbers --timeout {patience(1)}s"
    import_with_limit(limit, options, shell, tmp_path)
    assert shell("martlet kv count t/ --token-file admin").text == "901\n"


def import_with_limit(limit, options, shell, folder):
    (folder / "f").write_text("id,item\n" + "".join(f"sale-{n},hat\n" for n in range(900)))
    shell(f"""
        martlet kv put t/sale-0 old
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
        ("--write kv:f/", "check that the prefix is empty"),
        ("--read kv:f/ --write kv:f/", "import --prefix EMPTY_PREFIX/"),
    ],
)
def test_the_advice_admits_that_a_token_finds_no_empty_prefix(rights, words, shell, tmp_path):
    (tmp_path / "f.csv").write_text("id,n\n1,new\n")
    shell(f"""
        martlet kv put f/1 old
        martlet token create admin --role admin --file admin
        martlet token create loader {rights} --file loader --token-file admin""")
    assert words in shell("MARTLET_TOKEN_FILE=loader martlet kv import f.csv", 65).messages
