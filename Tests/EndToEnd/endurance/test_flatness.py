"""The criterion of the endurance test, on series of an hour whose answer is known."""

import pytest
from flatness import has_grown

SECONDS = range(0, 3600, 10)


def sawtooth(second, period):
    return 50 + 100 * (second % period) / period


@pytest.mark.parametrize("period", [60, 170, 400, 900, 1100])
def test_a_sawtooth_is_flat(period):
    for shift in range(0, period, 10):
        assert not has_grown([sawtooth(second + shift, period) for second in SECONDS], 0.2)


@pytest.mark.parametrize("period", [60, 170, 400, 900])
def test_growth_below_a_sawtooth_is_found(period):
    assert has_grown([sawtooth(second, period) + second / 30 for second in SECONDS], 0.2)


def test_the_warm_up_does_not_count():
    assert not has_grown([min(second, 1000) for second in SECONDS], 0.2)


def test_a_busy_period_is_no_growth():
    assert not has_grown([500 if 3000 < second < 3400 else 5 for second in SECONDS], 0.2)


def test_the_allowance_covers_only_its_amount():
    assert not has_grown(list(SECONDS), 0, allowance=1810)
    assert has_grown(list(SECONDS), 0, allowance=1790)
