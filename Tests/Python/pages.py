"""Runs the examples of a page under docs/."""

import re
import subprocess
import sys

from nodes import ROOT, environment


def blocks(page, *languages):
    text = (ROOT / "docs" / page).read_text()
    found = re.findall(r"(?ms)^```(\w*)\n(.*?)^```$", text)
    return [block for language, block in found if language in languages]


def check_examples(page, url, folder, python=sys.executable, env=None):
    """The Python blocks form one program, and the text blocks are its output."""
    program = "".join(blocks(page, "python")).replace("http://127.0.0.1:7171", url)
    (folder / "example.py").write_text(program)
    done = subprocess.run(
        [python, "example.py"],
        cwd=folder,
        env=environment(url) if env is None else env,
        capture_output=True,
        text=True,
        timeout=300,
    )
    assert done.returncode == 0, done.stderr
    assert done.stdout == "".join(blocks(page, "text")) != ""
