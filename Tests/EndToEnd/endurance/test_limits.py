"""The cases of limits.py with one fixed seed."""

import limit_cases
import limits
import pytest

# These cases look for requests that stall a node, which a busy machine does too.
STALLING = {"large_responses", "long_decisions", "large_entries", "combinations"}


def test_each_limit_is_enforced_and_explained():
    names = {case.__name__ for case in limit_cases.CASES} - STALLING
    limits.run(seed=1, names=names, is_strict=False)


@pytest.mark.long
def test_no_request_stalls_a_node_or_causes_an_election():
    limits.run(seed=1, names=None)
