"""The table of failures with the clients for JavaScript and Python."""

import sys
from pathlib import Path

import pytest
from failure_table import CASES, NAMED_CASES, Case, check
from harness import ROOT

FOLDER = Path(__file__).resolve().parent


@pytest.mark.parametrize("case", CASES, ids=str)
def test_javascript(case: Case) -> None:
    check(case, ["node", FOLDER / "driver.mjs"])


@pytest.mark.parametrize("case", CASES, ids=str)
def test_python(case: Case) -> None:
    package = str(ROOT / "Sources/Python")
    check(case, [sys.executable, FOLDER / "driver.py"], {"PYTHONPATH": package})


@pytest.mark.parametrize("case", NAMED_CASES, ids=str)
@pytest.mark.parametrize("client", [test_javascript, test_python])
def test_a_name_with_two_addresses(two_addresses, client, case):
    client(case)
