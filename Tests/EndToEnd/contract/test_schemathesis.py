"""Schemathesis makes valid and invalid requests from openapi.yaml, and judges the responses.

schemathesis_hooks.py says what is excused, and why.
"""

import pytest
import yaml
from harness import SEED, WAIT_SECONDS
from tools import DESCRIPTION, HERE, installed, succeed

# Random failpoints would break the node, and tokens, quotas or indexes would lock the test out.
# Watches never end, and /v1/changes has the same parameters. A profile takes up to a minute.
EXCLUDED = "^/v1/(debug/(failpoints|profile)|tokens/|quotas/|indexes/|watch$)"
# Responses have ids and times, which must not choose the later requests of a fixed run.
FIXED = """
phases.examples.extra-data-sources.responses = false
phases.coverage.extra-data-sources.responses = false
phases.fuzzing.extra-data-sources.responses = false
phases.fuzzing.error-feedback.enabled = false
phases.stateful.enabled = false
generation.max-examples = 5
suppress-health-check = ["too_slow"]
"""
# All paths in one test would take a busy machine so long that it counts as a hang.
PARTS = 5


@pytest.fixture
def check(recorded, tmp_path):
    def run(settings, *options, excluded=EXCLUDED):
        config = tmp_path / "schemathesis.toml"
        config.write_text(f"{settings}\n{(HERE / config.name).read_text()}")
        command = [installed("schemathesis"), "--config-file", config, "run", DESCRIPTION]
        command += ["--checks", "all", "--no-color", "--seed", str(SEED), *options]
        command += ["--generation-database", "none", "--exclude-path-regex", excluded]
        # A node gives up a request after 30 seconds, so only one that hangs reaches this limit.
        command += ["--request-timeout", str(WAIT_SECONDS)]
        with recorded() as url:
            succeed(*command, "--url", url, PYTHONDONTWRITEBYTECODE="1", PYTHONHASHSEED="0")

    return run


@pytest.mark.parametrize("part", range(PARTS))
def test_fixed_examples_pass(check, part):
    """Neither its requests nor its checks depend on the speed of the machine."""
    paths = sorted(yaml.load(DESCRIPTION.read_text(), yaml.CSafeLoader)["paths"])[part::PARTS]
    chosen = [f"--include-path={path}" for path in paths]
    check(FIXED, "--max-response-time", str(WAIT_SECONDS), *chosen)


def test_indexes_pass_on_a_node_of_their_own(check):
    check(FIXED, "--max-response-time", str(WAIT_SECONDS), excluded="^(?!/v1/indexes)")


@pytest.mark.long
def test_all_checks_pass(check):
    check("max-time = 240")
