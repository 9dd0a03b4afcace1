"""The list of files that the checks of the project read."""

import shutil
import subprocess

import pytest
from harness import ROOT
from harness.tracked import tracked


@pytest.mark.parametrize("has_git", [True, False])
def test_the_files_of_a_user_are_not_checked(tmp_path, has_git):
    for folder in ".ci make Sources Tests codegen docker docs n1".split():
        (tmp_path / folder).mkdir()
    for name in "Makefile", "make/tracked", "docs/README.md":
        shutil.copy(ROOT / name, tmp_path / name)
    if has_git:
        subprocess.run("git init -q && git add .", shell=True, cwd=tmp_path, check=True)
    for name in "n1/LOG", "n1.log", "notes.md":
        (tmp_path / name).touch()
    (tmp_path / "docs/README.md").unlink()
    assert tracked("*", tmp_path) == [tmp_path / "Makefile", tmp_path / "make/tracked"]
