"""The files of the project, without those that a user has left in the checkout."""

import fnmatch
import subprocess

from harness import ROOT


def tracked(pattern, root=ROOT):
    """The paths that match from the top. A star also matches slashes."""
    names = subprocess.check_output([root / "make/tracked"], text=True).splitlines()
    return [root / name for name in fnmatch.filter(names, pattern)]
