"""Node.js and Chromium as functions that call an export of a module in this folder."""

import functools
import http.server
import json
import subprocess
import threading
from pathlib import Path

import pytest
from harness import ROOT, WAIT_SECONDS, clean_environment

FOLDER = Path(__file__).resolve().parent


@pytest.fixture(scope="session")
def site(tmp_path_factory):
    """A web server for the files in its `folder`. Its `url` is another origin than any node."""
    folder = tmp_path_factory.mktemp("site")
    for name in ("Sources", "Tests"):
        (folder / name).symlink_to(ROOT / name)
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=folder)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        server.folder, server.url = folder, f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def in_chromium(chromium, site):
    def call(file, name, /, **settings):
        script = "return import(arguments[0]).then((all) => all[arguments[1]](arguments[2]))"
        return chromium.run(script, f"/{FOLDER.relative_to(ROOT)}/{file}", name, settings)

    chromium.send("/timeouts", {"script": WAIT_SECONDS * 1000})
    chromium.open(site.url)
    yield call
    assert [error for error in chromium.errors() if "Uncaught" in error] == []


@pytest.fixture
def in_node():
    """The process has to end by itself, so no timer or stream may be left."""

    def call(file, name, /, **settings):
        script = f"""
            import {{ {name} }} from "./{file}";
            console.log(JSON.stringify(await {name}({json.dumps(settings)})));
        """
        done = subprocess.run(
            ["node", "--input-type=module"],
            input=script,
            cwd=FOLDER,
            env=clean_environment(),
            capture_output=True,
            text=True,
            timeout=WAIT_SECONDS,
        )
        assert done.returncode == 0 and "MaxListeners" not in done.stderr, done.stderr
        return json.loads(done.stdout)

    return call
