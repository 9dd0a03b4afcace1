"""Waits for a condition, with a limit."""

import time

from .settings import WAIT_SECONDS, Failure


class Timeout(Failure):
    """A condition has not become true in time."""


def until(condition, what="a condition", seconds=WAIT_SECONDS, pause=0.02):
    """Returns the first true result of the condition. Other `seconds` come from `patience`."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise Timeout(f"waited {seconds} s in vain: {what}")
        time.sleep(pause)
    return result
