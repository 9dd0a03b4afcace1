"""How a node serves the files of the page, and the examples of the playground."""

import contextlib
import gzip
import http.client
import os
import re
import signal
import subprocess
from urllib.parse import urlsplit

from nodes import PROGRAM, ROOT, call, free_port, until

TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript"}


def test_every_file_is_served_with_the_policy(node):
    compressed = 0
    with contextlib.closing(http.client.HTTPConnection(urlsplit(node.url).netloc)) as link:
        for file in (ROOT / "Sources/Page").glob("[!.]*"):
            link.request("GET", f"/ui/{file.name}")
            response = link.getresponse()
            assert response.read() == file.read_bytes(), f"{file.name}: see Sources/C/CPage"
            assert response.headers["Content-Type"] == f"{TYPES[file.suffix]}; charset=utf-8"
            policy = response.headers["Content-Security-Policy"]
            assert policy.startswith("default-src 'none'; script-src 'self';")
            assert "unsafe" not in policy
            compressed += len(gzip.compress(file.read_bytes()))
    assert 0 < compressed <= 100 * 1024


def test_other_paths_lead_to_the_page(page, node):
    assert node.get("/")["links"]["page"] == "/ui/"
    for path in ["/ui/keys", "/ui/../openapi.yaml", "/ui//"]:
        status, text = call(node.url, "GET", path)
        assert (status, "Open /ui/" in text) == (404, True)
    assert call(node.url, "POST", "/ui/")[0] == 405
    page.open(f"{node.url}/ui#/regions")
    page.wait("#regions h2", ["1 region"])


def test_the_playground_has_examples(page, tmp_path):
    log = tmp_path / "log"
    command = [PROGRAM, "playground", "--examples", "--port", str(free_port())]
    with log.open("w") as output:
        process = subprocess.Popen(command, stderr=output, env={**os.environ, "TMPDIR": tmp_path})
    try:
        url = until(lambda: re.search(r"page +(\S+)", log.read_text()), "it names its page")[1]
        page.open(f"{url}#/keys")
        folders = ["accounts/", "config/", "orders/", "products/", "sessions/"]
        page.wait(".listing code", folders)
        page.click("nav a", "Regions")
        page.wait("#regions h2", ["6 regions"])
        process.send_signal(signal.SIGINT)
        assert process.wait(60) == 0
        assert log.read_text().endswith("stopped cleanly, nothing to undo\n")
    finally:
        process.kill()
        process.wait()
