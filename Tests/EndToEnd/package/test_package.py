"""The package as users install it: from a wheel and from git, outside the checkout."""

import ast
import graphlib
import importlib.metadata
import os
import shutil
import subprocess
import sys
import venv
import zipfile

import martlet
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
    (installed,) = importlib.metadata.distributions(path=[str(packages)])
    assert installed.version == martlet.__version__
    assert installed.read_text("licenses/LICENSE") == (ROOT / "LICENSE").read_text()
    python = tmp_path / "venv/bin/python"
    check_examples("clients/python.md", node.url, tmp_path, python, CLEAN)
    example = installed.read_text("METADATA").split("```")[1].removeprefix("python")
    command = [python, "-c", example.replace("http://127.0.0.1:7171", node.url)]
    assert subprocess.check_output(command, env=CLEAN, cwd=tmp_path) == b"London\n"


def test_the_modules_import_no_circle():
    """Imports inside functions and those for type checkers count too."""
    top = ROOT / "Sources/Python"
    files = {path.relative_to(top).with_suffix("").parts: path for path in top.rglob("*.py")}
    imports = {}
    for module, path in files.items():
        imports[module] = set()
        for statement in ast.walk(ast.parse(path.read_text())):
            if isinstance(statement, ast.ImportFrom):
                base = module[: -statement.level] + tuple((statement.module or "").split("."))
                names = [(*filter(None, base), each.name) for each in statement.names]
            elif isinstance(statement, ast.Import):
                names = [tuple(each.name.split(".")) for each in statement.names]
            else:
                continue
            for name in names:
                sources = (name, (*name, "__init__"), name[:-1], (*name[:-1], "__init__"))
                imports[module].update([each for each in sources if each in files][:1])
    assert ("martlet", "spark") in imports["martlet", "_analytics", "table"]
    graphlib.TopologicalSorter(imports).prepare()
