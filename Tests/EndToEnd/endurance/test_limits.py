"""The cases of limits.py with one fixed seed."""

import limits


def test_requests_at_the_limits_disturb_no_node():
    limits.run(seed=1, names=None)
