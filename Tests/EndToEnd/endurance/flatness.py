"""Decides whether a series of samples is flat.

The first quarter of a run is the warm-up. A series has grown if both its troughs and its peaks are
higher in the last quarter than in the second one, by more than a share and an allowance. The
sawtooth of flushes and compactions moves neither, and a busy minute moves only the peaks. Steady
growth from zero makes the troughs 2.8 times and the peaks twice as high.
"""

import statistics
from typing import NamedTuple


class Band(NamedTuple):
    """The 10th and 90th percentiles."""

    trough: float
    peak: float

    def __str__(self):
        return f"{self.trough:.1f} to {self.peak:.1f}"


def bands(samples):
    """The bands of the second and the last quarter."""
    quarter = len(samples) // 4
    parts = samples[quarter : 2 * quarter], samples[-quarter:]
    deciles = (statistics.quantiles(part, n=10, method="inclusive") for part in parts)
    return [Band(each[0], each[-1]) for each in deciles]


def has_grown(samples, share, allowance=0):
    early, late = bands(samples)
    return all(b > a * (1 + share) + allowance for a, b in zip(early, late, strict=True))
