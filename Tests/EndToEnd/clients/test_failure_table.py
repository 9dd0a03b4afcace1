"""The table of failures with the clients for JavaScript and Python."""

import sys
from pathlib import Path

import pytest
from failure_table import CASES, Case, check
from harness import ROOT

FOLDER = Path(__file__).resolve().parent


@pytest.mark.parametrize("case", CASES, ids=str)
def test_javascript(case: Case) -> None:
    check(case, ["node", FOLDER / "driver.mjs"])


@pytest.mark.parametrize("case", CASES, ids=str)
def test_python(case: Case) -> None:
    package = str(ROOT / "Sources/Python")
    check(case, [sys.executable, FOLDER / "driver.py"], {"PYTHONPATH": package})
