"""Schemathesis makes valid and invalid requests from openapi.yaml, and judges the responses.

schemathesis.toml seeds and bounds the run. schemathesis_hooks.py says what is excused, and why.
"""

from harness import WAIT_SECONDS
from tools import DESCRIPTION, HERE, installed, succeed

# A random failpoint would break the node, and a random token or quota would lock the test out.
# Watches never end, and /v1/changes has the same parameters. A profile takes up to a minute.
EXCLUDED = "^/v1/(debug/(failpoints|profile)|tokens/|quotas/|watch$)"


def test_all_checks_pass(recorded):
    with recorded() as url:
        command = [installed("schemathesis"), "--config-file", HERE / "schemathesis.toml", "run"]
        command += [DESCRIPTION, "--url", url, "--checks", "all", "--no-color"]
        command += ["--generation-database", "none", "--exclude-path-regex", EXCLUDED]
        # A node gives up a request after 30 seconds, so only one that hangs reaches this limit.
        command += ["--request-timeout", str(WAIT_SECONDS)]
        succeed(*command, PYTHONDONTWRITEBYTECODE="1")
