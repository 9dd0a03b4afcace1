"""Runs the scripts of this folder, and other people's programs that the tests judge with."""

import shutil
import subprocess
import sys
from pathlib import Path

from harness import ROOT, clean_environment, patience

HERE = Path(__file__).parent
DESCRIPTION = ROOT / "openapi.yaml"


def script(name, *arguments):
    return [sys.executable, "-B", HERE / name, *map(str, arguments)]


def installed(name):
    """A program of this virtual environment."""
    return Path(sys.executable).with_name(name)


def system(name, package):
    """Debian's program is preferred, because the tests are written for its version."""
    found = shutil.which(name, path="/usr/bin") or shutil.which(name)
    assert found, f"{name} is missing: apt-get install {package}"
    return found


def succeed(*command, cwd=ROOT, given="", **variables):
    """Runs a program that must succeed. Further keywords are variables of its environment."""
    done = subprocess.run(
        command,
        cwd=cwd,
        input=given,
        env=clean_environment() | variables,
        capture_output=True,
        text=True,
        timeout=patience(600),
    )
    assert done.returncode == 0, done.stdout[-20_000:] + done.stderr[-5000:]
    return done
