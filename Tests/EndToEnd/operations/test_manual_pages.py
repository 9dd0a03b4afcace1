"""The examples, links and alerts of the manual. Other pages run in the suites of their topics."""

import re

import pytest
import yaml
from harness import ROOT, SMALL, Node
from harness.pages import check_console, check_examples
from harness.tracked import tracked


@pytest.fixture
def node(tmp_path_factory):
    """A node for each page, because the examples change settings."""
    with Node(tmp_path_factory.mktemp("manual"), *SMALL) as started:
        yield started


@pytest.mark.parametrize(
    "page",
    [
        "backup.md",
        "command-line.md",
        "expiry.md",
        "import.md",
        "json.md",
        "limits.md",
        "locks.md",
        "metrics.md",
        "operations.md",
        "reads.md",
        "settings.md",
    ],
)
def test_the_commands_print_what_the_page_shows(page, programs):
    check_console(page, programs)
    assert re.findall(r"error\[(\w+)\]", programs.started[-1].text) in ([], ["lock_taken"])


@pytest.mark.parametrize("page", ["getting-started.md", "keys.md", "locks.md"])
def test_the_programs_print_what_the_page_shows(page, node, tmp_path):
    check_examples(page, node.url, tmp_path)


def test_every_alert_has_an_entry():
    rules = (ROOT / "docker/prometheus/martlet.rules.yml").read_text("utf-8")
    entries = re.findall(r"`(Martlet\w+)`", (ROOT / "docs/alerts.md").read_text("utf-8"))
    assert sorted(entries) == sorted(re.findall(r"- alert: (\w+)", rules))
    for group in yaml.safe_load(rules)["groups"]:
        for rule in group["rules"]:
            assert "record" in rule or rule["annotations"].get("runbook"), rule["alert"]


def prose(page):
    return re.sub(r"(?ms)^```.*?^```$", "", page.read_text("utf-8"))


def anchors(page):
    headings = re.findall(r"(?m)^#+ (.*)", prose(page))
    return [re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in headings]


def test_every_link_has_a_target():
    broken = []
    for page in tracked("*.md"):
        for link in re.findall(r"\]\((?!https?:)([^)\s]+)\)", prose(page)):
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            if not target.exists() or (anchor and anchor not in anchors(target)):
                broken.append(f"{page.name}: {link}")
    assert broken == []
