"""The runner in make/stages, with real make, pytest and nodes, on the tests of samples.py."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from harness import PROGRAM, ROOT, WAIT_SECONDS, patience

MAKEFILE = f"""
Makefile: ;
endless: ; sleep 900
broken: ; @echo the tool has failed; false
%: ; '{sys.executable}' -m pytest -q '{Path(__file__).with_name("samples.py")}' \
    --basetemp $@.tmp -k '$(subst +, or ,$@)'
"""
OWN_VARIABLES = ("MAKEFLAGS", "MARTLET_ONLY_TEST", "MARTLET_TEST_SEED")


@pytest.fixture
def run(tmp_path):
    """A function that returns the output of the runner. The stage `a+b` has the tests a and b."""
    (tmp_path / "Makefile").write_text(MAKEFILE)
    variables = {name: value for name, value in os.environ.items() if name not in OWN_VARIABLES}

    def run(*arguments, status, make="make"):
        done = subprocess.run(
            [sys.executable, "-B", "-m", "make.stages", make, *arguments],
            cwd=tmp_path,
            env=variables | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
            capture_output=True,
            text=True,
            timeout=WAIT_SECONDS,
        )
        assert (done.returncode, done.stderr) == (status, ""), done.stdout
        return done.stdout

    return run


@pytest.fixture
def attempts(tmp_path):
    return lambda name: (tmp_path / f"test_{name}.attempts").read_text().split()


def test_a_test_that_fails_once_is_named_with_its_first_failure(run, attempts):
    at_once, at_the_end = run("passes+stumbles", status=0).split("runs once more, alone")
    for text in at_once, at_the_end:
        assert "no answer" in text and "has not ended by itself" in text and '"ready"' in text
    assert "== unsteady: runner/samples.py::test_stumbles" in at_the_end.splitlines()[-2:]
    first, second = attempts("stumbles")
    assert first == second and len(attempts("passes")) == 1


def test_a_test_that_always_fails_fails_the_run_and_stops_no_stage(run, attempts):
    output = run("always", "passes", status=1)
    assert len(attempts("always")) == 2 and "unsteady" not in output
    assert all("wrong again" in part for part in output.split("== passes passed"))
    assert output.endswith("1 failed always\n")


@pytest.mark.parametrize(
    "name, reasons",
    [
        ("crash", ["a node has crashed", "has status -6"]),
        ("loss", ["may be a lost write", "assert 0 == 1"]),
        ("checker", ["a guarantee is violated"]),
        ("exit", ["It has not ended"]),
    ],
)
def test_some_failures_get_no_second_attempt(run, attempts, name, reasons):
    output = run(name, status=1)
    assert all(reason in output for reason in reasons), output
    assert len(attempts(name)) == 1


def test_a_busy_loop_is_reported_and_fails_nothing(run):
    lines = run("passes+turn", status=0).splitlines()
    expected = "== busy loop: 1000 ms in runner/samples.py::test_turn of passes+turn"
    assert [line for line in lines if "busy loop" in line] == [expected]


def test_a_pure_test_gets_no_second_attempt(run, attempts):
    run("--pure", "stumbles", "stumbles", status=1)
    assert len(attempts("stumbles")) == 1


def test_a_sixth_unsteady_test_fails_the_run(run):
    output = run("0+1+2+3+4", "5", status=1)
    assert output.count("== unsteady: ") == 5 and "more than 5 tests" in output


def test_a_hang_fails_the_run_and_leaves_no_process(run, attempts, tmp_path):
    output = run("hang", "--test-seconds", str(patience(3)), status=1)
    assert "It hangs" in output and "-- runner/samples.py::test_hang" in output
    assert not Path("/proc", (tmp_path / "orphan").read_text().strip()).exists()
    assert len(attempts("hang")) == 1


def test_a_stage_without_tests_is_bounded_and_explained(run):
    assert "the stage has not ended" in run("endless", "--stage-seconds", "1", status=1)
    assert run("broken", status=1).count("the tool has failed") == 2


def test_stress_counts_the_failures_with_new_seeds(run, attempts):
    output = run("checker unknown", "--stress", "2", status=1)
    assert "== 1 of 2 runs failed: runner/samples.py::test_checker" in output
    assert len(set(attempts("checker"))) == 2 and output.count("no such test") == 1
    assert "No test has this word" in run("unknown", "--stress", "2", status=1)


@pytest.mark.parametrize(
    "start, fault, status, expected",
    [
        (1, "echo no port >&2; exit 69", 0, ["unsteady: DurabilityTests.Crash", "has status 69"]),
        (1, "kill -SEGV $$", 1, ["a node has crashed", "has status -11"]),
        (2, 'rm -r "$3"', 1, ["a guarantee is violated", "absent instead of"]),
    ],
)
def test_the_same_rules_hold_in_swift(run, tmp_path, start, fault, status, expected):
    """A real test gets a program that goes wrong at one of its starts."""
    program = tmp_path / "martlet"
    program.write_text(f"""#!/bin/sh
echo >>"$0.starts"
if [ "$(wc -l <"$0.starts")" = {start} ]; then {fault}; fi
exec '{PROGRAM}' "$@"
""")
    program.chmod(0o755)
    make = f"make -C '{ROOT}' -o build-tests CASE=stoppedUnderLoad MARTLET_PROGRAM='{program}'"
    output = run("test-durability", make=make, status=status)
    assert all(text in output for text in expected), output
    assert ("once more" in output) == (status == 0)
