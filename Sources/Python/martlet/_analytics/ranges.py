"""Divides a range into parts with similar numbers of keys, without reading all keys.

It cuts at the borders of regions, and then halves the largest piece between its first and its last
key until the pieces are small. Neighbours are then joined into parts. Whatever the probes return,
the parts cover the range exactly once: only their sizes depend on them.
"""

from __future__ import annotations

import heapq
import itertools
from collections.abc import Iterator
from typing import Final

from .._client import Client
from .._values import Json, KeyRange, decode

#: A smaller part costs more to schedule than to read.
PART_KEYS_MIN: Final = 1000
#: A part consists of at least this many pieces, so its size is off by a quarter at most.
PIECES_PER_PART: Final = 4
#: Halvings for each part. Keys with very long common prefixes may need more, and get uneven parts.
HALVINGS_PER_PART_MAX: Final = 16


def divide(client: Client, keys: KeyRange, version: int, count: int) -> list[KeyRange]:
    inner = sorted(border for border in _borders(client) if keys.start < border < keys.end)
    regions = _between([keys.start, *inner, keys.end])
    if count == 1:
        return regions
    sizes = [client.count(start=each.start, end=each.end, at=version) for each in regions]
    part_size = max(sum(sizes) / count, PART_KEYS_MIN)
    starts = []
    for region, size in zip(regions, sizes, strict=True):
        starts.append(region.start)
        if (parts := round(size / part_size)) > 1:
            starts += _cuts(_pieces(client, region, version, size, parts), size / parts)
    return _between([*starts, keys.end])


def _between(borders: list[bytes]) -> list[KeyRange]:
    return [KeyRange(start, end) for start, end in itertools.pairwise(borders)]


def _borders(client: Client) -> set[bytes]:
    borders: set[bytes] = set()
    query: Json | None = {}
    while query is not None:
        page = client._get("/v1/regions", query)
        versioned = (each for each in page["regions"] if each.get("start_space") == "kv")
        borders.update(decode(region, "start") for region in versioned)
        query = {"cursor": page["next_cursor"]} if "next_cursor" in page else None
    return borders


def _pieces(
    client: Client, keys: KeyRange, version: int, size: int, parts: int
) -> list[tuple[bytes, int]]:
    """Returns the start and the size of each piece, in order."""
    largest_first = [(-size, keys.start, keys.end)]
    for _ in range(parts * HALVINGS_PER_PART_MAX):
        negative, start, end = largest_first[0]
        if -negative <= size / parts / PIECES_PER_PART:
            break
        first, last = (
            next(
                client.scan(start=start, end=end, limit=1, reverse=back, keys_only=True, at=version)
            )
            for back in (False, True)
        )
        middle = _middle(first.key, last.key)
        lower = client.count(start=start, end=middle, at=version)
        heapq.heapreplace(largest_first, (-lower, start, middle))
        heapq.heappush(largest_first, (negative + lower, middle, end))
    return sorted((start, -negative) for negative, start, _ in largest_first)


def _middle(first: bytes, last: bytes) -> bytes:
    """Returns a key above `first` and not above `last`, which is not longer than `last`."""
    pairs = enumerate(zip(first, last, strict=False))
    place = next((index for index, (low, high) in pairs if low != high), len(first))
    low = first[place] if place < len(first) else -1
    return last[:place] + bytes([(low + last[place] + 1) // 2])


def _cuts(pieces: list[tuple[bytes, int]], part_size: float) -> Iterator[bytes]:
    """Yields the start of each piece whose middle lies in a later part than that of the last."""
    before, current = 0, 0
    for start, size in pieces:
        part = int((before + size / 2) / part_size)
        if part > current and before:
            yield start
        before, current = before + size, part
