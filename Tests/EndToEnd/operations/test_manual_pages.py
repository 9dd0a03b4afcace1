"""The examples, links and alerts of the manual. Other pages run in the suites of their topics."""

import re

import pytest
import yaml
from harness import ROOT, SMALL, Node
from harness.pages import anchor_of, check_console, check_examples, first_block
from harness.tracked import tracked


@pytest.fixture
def node(tmp_path_factory):
    """A node for each page, because the examples change settings."""
    with Node(tmp_path_factory.mktemp("manual"), *SMALL) as started:
        yield started


@pytest.mark.parametrize(
    "page",
    [
        "operations/backup.md",
        "clients/command-line.md",
        "applications/conditional-writes.md",
        "operations/diagnosis.md",
        "tables/import.md",
        "applications/json.md",
        "applications/keys.md",
        "reference/limits.md",
        "applications/locks.md",
        "reference/metrics.md",
        "operations/troubleshooting.md",
        "applications/reads.md",
        "reference/settings.md",
    ],
)
def test_the_commands_print_what_the_page_shows(page, programs):
    check_console(page, programs)
    assert re.findall(r"error\[(\w+)\]", programs.started[-1].text) in ([], ["lock_taken"])


def test_the_data_of_the_first_pages_does_not_disturb_later_examples(programs):
    later = ["clients/command-line.md", "tables/import.md", "tables/queries.md"]
    for page in ["../README.md", "applications/json.md", *later]:
        check_console(page, programs)


def test_the_commit_loop_runs_on_an_empty_node(node, programs):
    loop = first_block("applications/transactions.md", [("http://127.0.0.1:7171", node.url)])
    programs.run("bash", "-c", loop)
    assert node.send("GET", "/v1/kv/number").text == "2"


@pytest.mark.parametrize(
    "page", ["getting-started.md", "applications/keys.md", "applications/locks.md"]
)
def test_the_programs_print_what_the_page_shows(page, node, tmp_path):
    check_examples(page, node.url, tmp_path)


def test_the_limits_are_those_of_the_node(shared_node):
    factors = {"": 1, "bytes": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40}
    factors |= {"s": 1, "min": 60, "h": 3600, "days": 86400}
    shown = {}
    page = prose(ROOT / "docs/reference/limits.md")
    for names, values in re.findall(r"(?m)^\| (`.*?) \| (.*?) \|", page):
        for name, value in zip(names.split(", "), values.split(", "), strict=True):
            number, _, unit = value.partition(" ")
            shown[name.strip("`")] = int(number.replace(",", "")) * factors[unit]
    assert shown == shared_node.get("/v1/limits")


def test_every_alert_has_an_entry():
    rules = (ROOT / "docker/prometheus/martlet.rules.yml").read_text("utf-8")
    entries = re.findall(r"`(Martlet\w+)`", (ROOT / "docs/reference/alerts.md").read_text("utf-8"))
    assert sorted(entries) == sorted(re.findall(r"- alert: (\w+)", rules))
    for group in yaml.safe_load(rules)["groups"]:
        for rule in group["rules"]:
            assert "record" in rule or rule["annotations"].get("runbook"), rule["alert"]


def prose(page):
    return re.sub(r"(?ms)^```.*?^```$", "", page.read_text("utf-8"))


def anchors(page):
    headings = re.findall(r"(?m)^#+ (.*)", prose(page))
    return [anchor_of(heading) for heading in headings]


def links(page):
    return re.findall(r"\]\((?!https?:)([^)\s]+)\)", prose(page))


def test_the_pages_that_released_packages_name_have_stayed():
    named = ["clients/python", "clients/javascript", "clients/recipes", "tables/analytics"]
    named += ["tables/sql", "tables/sql-tools"]
    assert {f"{name}.md" for name in named} <= set(links(ROOT / "docs/README.md"))


def test_the_addresses_in_alerts_manifests_and_packages_exist():
    for file in [*tracked("docker/*"), *tracked("Sources/*.md"), ROOT / "openapi.yaml"]:
        for path, anchor in re.findall(r"(docs/[\w/-]+\.md)#?([\w-]*)", file.read_text("utf-8")):
            assert anchor in ["", *anchors(ROOT / path)], file


def test_the_index_lists_every_page():
    listed = {ROOT / "docs" / link for link in links(ROOT / "docs/README.md")}
    assert {page for page in tracked("docs/*/*.md") if page.parent.name != "dev"} <= listed


def test_every_link_has_a_target():
    broken = []
    for page in tracked("*.md"):
        for link in links(page):
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            if not target.exists() or (anchor and anchor not in anchors(target)):
                broken.append(f"{page.name}: {link}")
    assert broken == []
