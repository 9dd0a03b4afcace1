"""The fixtures of the tests in a guest. The consoles stay in pytest's temporary folders."""

import contextlib
import itertools

import pytest

from guest.machine import Guest


@pytest.fixture
def new_guest(tmp_path):
    """A function that boots a guest. It takes the settings of `Guest`."""
    numbers = itertools.count(1)
    with contextlib.ExitStack() as guests:
        yield lambda **settings: guests.enter_context(
            Guest(tmp_path / f"guest{next(numbers)}", **settings)
        )
