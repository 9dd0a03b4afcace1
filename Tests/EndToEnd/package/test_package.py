"""The package as users install it: from a wheel and from git, outside the checkout."""

import os
import shutil
import subprocess
import sys
import venv
import zipfile

import pytest
from harness import ROOT
from harness.pages import check_examples

PIP = [sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check"]
# The build backend is installed with the tools of the tests, so nothing is downloaded.
OFFLINE = ["--no-index", "--no-build-isolation"]
CLEAN = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}


def wheel(folder):
    command = [*PIP, "wheel", *OFFLINE, "--wheel-dir", folder, ROOT / "Sources/Python"]
    subprocess.run(command, check=True)
    (built,) = folder.glob("*.whl")
    assert "martlet/py.typed" in zipfile.ZipFile(built).namelist()
    return built


def repository(folder):
    """A repository with the files of the working copy, which may not be committed yet."""
    shutil.copytree(ROOT / "Sources/Python", folder / "Sources/Python")
    git = ["git", "-C", folder, "-c", "user.name=Test", "-c", "user.email=test@example.org"]
    for command in (["init", "-q"], ["add", "."], ["commit", "-q", "--no-gpg-sign", "-m", "Test"]):
        subprocess.run([*git, *command], check=True)
    return f"git+{folder.as_uri()}#subdirectory=Sources/Python"


@pytest.mark.parametrize("source", [wheel, repository])
def test_the_examples_of_the_manual_run_in_an_empty_environment(node, tmp_path, source):
    venv.create(tmp_path / "venv", symlinks=True)
    (packages,) = tmp_path.glob("venv/lib/*/site-packages")
    command = [*PIP, "install", *OFFLINE, "--target", packages, source(tmp_path / "source")]
    subprocess.run(command, check=True, env=CLEAN)
    assert {path.name.split("-")[0] for path in packages.iterdir()} == {"martlet"}
    check_examples("python.md", node.url, tmp_path, tmp_path / "venv/bin/python", CLEAN)
