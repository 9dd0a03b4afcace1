"""The program under test, the patience of all waits, and the environment of child processes."""

import contextlib
import math
import os
import sys
from pathlib import Path

MIB = 1 << 20
ROOT = Path(__file__).resolve().parents[3]
PROGRAM = Path(os.environ.get("MARTLET_PROGRAM") or ROOT / ".build/release/martlet").absolute()
# The same in every run, unless `make fuzz` or `make stress` sets another one.
SEED = int(os.environ.get("MARTLET_TEST_SEED") or 20260101)


class Failure(AssertionError):
    """A check has failed. Unlike `assert`, scripts can report it without a traceback."""


def require(condition, message):
    if not condition:
        raise Failure(message)


def guarantee(condition, message):
    """Like `require`, for the verdict of a checker. Its test gets no second attempt."""
    require(condition, f"VIOLATION: {message}")


@contextlib.contextmanager
def verdict():
    """Makes each `assert` of a block or a function a `guarantee`."""
    try:
        yield
    except Failure:
        raise
    except AssertionError as error:
        guarantee(False, error)


def require_program(program=PROGRAM):
    require(
        os.path.isfile(program) and os.access(program, os.X_OK),
        f"{program} is not a program. Run `make build`, or set MARTLET_PROGRAM.",
    )


def read_patience():
    text = os.environ.get("MARTLET_PATIENCE") or "1"
    try:
        factor = float(text)
    except ValueError:
        factor = 0
    require(0 < factor < math.inf, f"MARTLET_PATIENCE is {text}. Set it to a positive number.")
    return factor


require("MARTLET_BINARY" not in os.environ, "MARTLET_BINARY is not read. Use MARTLET_PROGRAM.")
PATIENCE = read_patience()


def patience(seconds):
    """Scales a wait or a timeout. Whole seconds stay whole, for options that take no fraction."""
    return math.ceil(seconds * PATIENCE) if isinstance(seconds, int) else seconds * PATIENCE


# The usual limit of a wait. Only a failing test reaches it.
WAIT_SECONDS = patience(120)


def clean_environment():
    """The variables of this process without MARTLET_*, which the program reads as settings."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("MARTLET_")}
    # With this file, which `make test-encrypted` names, the stores of all tests are encrypted.
    if key_file := os.environ.get("MARTLET_TEST_KEY_FILE"):
        kept["MARTLET_ENCRYPTION_KEY_FILE"] = key_file
    # Commands keep their own timeouts unless more patience is asked for.
    return kept | ({"MARTLET_TIMEOUT": f"{patience(30)}s"} if PATIENCE > 1 else {})


def environment(url):
    """The variables of a client of `url`, with this Python and the package of this checkout."""
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    package = str(ROOT / "Sources/Python")
    return clean_environment() | {"MARTLET_URL": url, "PYTHONPATH": package, "PATH": path}
