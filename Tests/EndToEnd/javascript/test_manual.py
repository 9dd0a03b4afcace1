"""The package as users install it, and the programs of the manual."""

import json
import re
import shutil
import subprocess
import uuid
from pathlib import Path

import martlet
from harness import ROOT, WAIT_SECONDS, clean_environment
from harness.pages import blocks
from harness.tracked import tracked

ADDRESS = "http://127.0.0.1:7171"


def test_the_packed_client_has_types_and_runs_the_examples(node, tmp_path):
    offline = {"offline": "true", "audit": "false", "update_notifier": "false", "cache": tmp_path}
    variables = clean_environment() | {f"npm_config_{name}": v for name, v in offline.items()}

    def run(*words):
        done = subprocess.run(
            words, cwd=tmp_path, env=variables, capture_output=True, text=True, timeout=WAIT_SECONDS
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def output_of(program):
        (tmp_path / "example.mjs").write_text(program.replace(ADDRESS, node.url))
        return run("node", "example.mjs")

    for file in tracked("Sources/JavaScript/*"):
        copy = tmp_path / file.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, copy)
    (tmp_path / "package.json").write_text('{"type": "module"}')
    run("sh", "-ec", blocks("clients/javascript.md", "sh")[0])
    shutil.rmtree(tmp_path / "Sources")
    (installed,) = (tmp_path / "node_modules").glob("[!.]*")
    assert json.loads((installed / "package.json").read_text())["version"] == martlet.__version__
    assert (installed / "LICENSE").read_text() == (ROOT / "LICENSE").read_text()

    program, output = ("".join(blocks("clients/javascript.md", kind)) for kind in ("js", "text"))
    assert output_of(program) == output
    example = re.search(r"(?s)```js(.*?)```", (installed / "README.md").read_text())[1]
    assert output_of(example) == "London\n"
    shutil.copy(Path(__file__).with_name("typed.ts"), tmp_path)
    options = "--strict --noEmit --skipDefaultLibCheck --target es2022 --module node16"
    run("tsc", *options.split(), "typed.ts")


def open_questions(chromium, site, node):
    source = (ROOT / "docs/examples/questions/index.html").read_text()
    # Under one name, the browser's cache could keep the page of an earlier node.
    name = f"{uuid.uuid4()}.html"
    (site.folder / name).write_text(source.replace(ADDRESS, node.url))
    chromium.open(f"{site.url}/{name}")
    chromium.wait("#status", ["Live"])


def test_the_web_application(start, site, chromium):
    node = start("--allow-origin", site.url)
    open_questions(chromium, site, node)
    questions = ["Why Swift?", "Is <b>this</b> text?"]
    for count, question in enumerate(questions, 1):
        chromium.type("input", question)
        chromium.click("form button")
        chromium.wait("li span", questions[:count])
    chromium.click("li:last-child button")
    chromium.wait("li span", questions[::-1])
    assert chromium.texts("li button") == ["▲ 1", "▲ 0"]

    node.kill()
    node.start()
    with martlet.Client(node.url, timeout=WAIT_SECONDS) as visitor:
        key = "talk/b/questions/1"
        version = visitor.put(key, "Still there?")
        for voter in "ac":
            visitor.put(f"talk/{voter}/votes/{key}", str(version))
        chromium.wait("li span", ["Still there?", *questions[::-1]])

        visitor.put("talk/b/questions/2", "Huge? " * 100_000)
        visitor.put(key, "Replaced?")
    shown = [f"▲ 1 {questions[1]}", f"▲ 0 {questions[0]}", "▲ 0 Replaced?"]
    chromium.wait("li", shown)
    open_questions(chromium, site, node)
    chromium.wait("li", lambda texts: sorted(texts) == sorted(shown))
    assert chromium.errors() == []


def test_every_question_gets_its_votes_while_others_vote(start, site, chromium):
    node = start("--allow-origin", site.url)
    with martlet.Client(node.url, timeout=WAIT_SECONDS) as visitor:
        keys = [visitor.insert("talk/a/questions/", str(n)).key for n in range(11)]
        for junk in ("talk/a/junk", "talk/a/questions/junk", b"talk/a/votes/\xff"):
            visitor.put(junk, b"\xff")
        open_questions(chromium, site, node)
        chromium.wait("li span", [str(number) for number in range(11)])

        def mouse(*actions):
            source = {"type": "pointer", "id": "mouse", "actions": actions}
            chromium.send("/actions", {"actions": [source]})

        button = chromium.run('return document.querySelector("li:last-child button")')
        mouse({"type": "pointerMove", "origin": button, "x": 0, "y": 0})
        mouse({"type": "pointerDown", "button": 0})
        chromium.run('document.querySelector("#status").textContent = ""')
        visitor.delete(keys[0])
        chromium.wait("#status", ["Live"])
        mouse({"type": "pointerUp", "button": 0})
        chromium.wait("li span", [str(number) for number in (10, *range(1, 10))])
        assert chromium.texts("li button")[:2] == ["▲ 1", "▲ 0"]
    assert chromium.errors() == []
