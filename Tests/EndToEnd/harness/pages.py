"""Runs the examples of a page under docs/."""

import re
import subprocess
import sys

from .settings import ROOT, environment, patience

#: A command and its output. A command continues after a backslash, and from '{ to a line with }'.
CONSOLE_STEP = re.compile(r"(?m)^\$ (.*'\{\n(?: .*\n)*\}'|(?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)")


def anchor_of(heading):
    return re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")


def blocks(page, *languages):
    """With `#anchor` after the page, only the blocks of that second-level section."""
    path, _, anchor = page.partition("#")
    text = (ROOT / "docs" / path).read_text()
    if anchor:
        (text,) = (part for part in text.split("\n## ") if anchor_of(part.split("\n")[0]) == anchor)
    found = re.findall(r"(?ms)^```(\w*)\n(.*?)^```$", text)
    return [block for language, block in found if language in languages]


def first_block(page, replacements=()):
    """The first shell block of a page. Each pair replaces a text that the block must contain."""
    block = blocks(page, "sh")[0]
    for old, new in replacements:
        assert old in block, f"{page} lacks {old}"
        block = block.replace(old, str(new))
    return block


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
        timeout=patience(300),
    )
    assert done.returncode == 0, done.stderr
    assert done.stdout == "".join(blocks(page, "text")) != ""


def check_console(page, programs, replacements=()):
    """The `$` lines of the console blocks form one script, and the other lines are its output,
    with … for any text."""
    text = "".join(blocks(page, "console")).replace("http://127.0.0.1:7171", programs.url)
    for old, new in replacements:
        assert old in text, f"{page} lacks {old}"
        text = text.replace(old, new)
    steps = CONSOLE_STEP.findall(text)
    assert steps
    script = "".join(f"{command}\necho '<end>'\n" for command, _ in steps)
    outputs = programs.run("bash", "-c", f"exec 2>&1\n{script}").text.split("<end>\n")
    for (command, expected), output in zip(steps, outputs, strict=False):
        pattern = re.escape(" ".join(expected.split())).replace("…", ".*")
        assert re.fullmatch(pattern, " ".join(output.split())), f"{command}\n{output}"
    assert len(outputs) == len(steps) + 1
