"""openapi.yaml by itself and as a node serves it, the formats of /metrics, and the manual page."""

import re
import sys

import pytest
import yaml
from document import DOCUMENT
from harness import PROGRAM, ROOT, send
from tools import DESCRIPTION, installed, script, succeed, system


def test_the_validator_finds_nothing():
    succeed(installed("openapi-spec-validator"), DESCRIPTION)


@pytest.mark.tools
def test_the_generator_finds_and_recommends_nothing():
    done = succeed(installed("openapi-generator-cli"), "validate", "--recommend", "-i", DESCRIPTION)
    assert "No validation issues detected." in done.stdout and "Recommendations" not in done.stdout


def test_house_style():
    succeed(*script("house_style.py", DESCRIPTION))


def test_the_version_is_that_of_the_program(node):
    assert DOCUMENT["info"]["version"] == node.get("/")["version"]


def test_what_is_served_is_the_file(recorded):
    with recorded() as url:
        assert send(url, "GET", "/openapi.yaml").body == DESCRIPTION.read_bytes()
        assert send(url, "GET", "/openapi.json").json() == yaml.safe_load(DESCRIPTION.read_bytes())


def test_the_reference_explains_all_codes_as_a_node_does(recorded):
    page = (ROOT / "docs/reference/errors.md").read_text("utf-8").replace("\\", "")
    rows = re.findall(r"(?m)^\| (\d+) \| `(\w+)` \| `(\w+)` \| (.*) \|$", page)
    with recorded() as url:
        for status, code, retry, advice in rows:
            explanation = send(url, "GET", f"/problems/{code}").text
            assert explanation.endswith(f"status: {status}\nretry: {retry}\n\n{advice}\n")
        listed = send(url, "GET", "/problems").json()["detail"].partition("one of")[2]
    assert {row[1] for row in rows} == set(re.findall(r"\w+", listed))


def test_the_reference_explains_each_parameter_that_it_lists():
    page = (ROOT / "docs/reference/routes.md").read_text("utf-8")
    common = set(re.findall(r"(?m)^\| `([\w-]+)` \| \S", page))
    lists = " ".join(re.findall(r"(?m)^Parameters:(.*)", page))
    assert set(re.findall(r" `([\w-]+)`", lists)) == common > {"at", "cursor", "reverse"}
    sections = {
        re.sub(r"[^\w -]", "", title).lower().replace(" ", "-"): text
        for title, text in re.findall(r"(?ms)^##+ (.*?)$(.*?)(?=^#|\Z)", page)
    }
    for name, anchor in re.findall(r"\[(.*?)\]\(#(.*?)\)", lists):
        assert f"\n- {name}: " in sections[anchor]
    assert set(re.findall(r"\]\(#(.*?)\)", page)) <= set(sections) and "`[`" not in page


def test_both_formats_of_the_metrics_are_clean(recorded, tmp_path):
    with recorded() as url:
        for number in range(20):
            assert send(url, "PUT", f"/v1/raw/kv/{number}", b"value").status == 200
        assert send(url, "GET", "/nowhere").status == 404
        text = send(url, "GET", "/metrics").text
        accept = {"Accept": "application/openmetrics-text;version=1.0.0"}
        strict = send(url, "GET", "/metrics", headers=accept).text
    checked = succeed(system("promtool", "prometheus"), "check", "metrics", given=text)
    assert checked.stdout + checked.stderr == ""
    assert strict.endswith("# EOF\n")
    (tmp_path / "text").write_text(text)
    (tmp_path / "strict").write_text(strict)
    succeed(*script("openmetrics.py", tmp_path / "text", tmp_path / "strict"))


def test_the_manual_page_explains_shared_options_and_variables_once():
    page = succeed(sys.executable, ROOT / "make/manual-page", PROGRAM).stdout
    assert page.count(".TP\n\\fB\\-\\-tls\\-ca\\fR") == 1
    (variables,) = (part for part in page.split("\n.SH ") if part.startswith("ENVIRONMENT\n"))
    for name in ("CONFIG", "DATA_DIR", "TIMEOUT", "TLS_CA", "URL"):
        assert variables.count(f".TP\n\\fBMARTLET_{name}\\fR\n") == 1, name
