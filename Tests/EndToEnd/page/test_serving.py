"""How a node serves the files of the page, and the examples of the playground."""

import gzip
import re
import signal
import subprocess

from harness import PROGRAM, ROOT, WAIT_SECONDS, clean_environment, free_port, send, until
from harness.tracked import tracked

TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript"}


def test_every_file_is_served_with_the_policy(node):
    compressed = 0
    with node.connect() as client:
        for file in tracked("Sources/Page/[!.]*") + tracked("Sources/JavaScript/*.js"):
            response = client.send("GET", "/ui/" + "/".join(file.relative_to(ROOT).parts[2:]))
            assert response.body == file.read_bytes(), f"{file.name}: see Sources/C/CPage"
            assert response.headers["Content-Type"] == f"{TYPES[file.suffix]}; charset=utf-8"
            policy = response.headers["Content-Security-Policy"]
            assert policy.startswith("default-src 'none'; script-src 'self';")
            assert "unsafe" not in policy
            compressed += len(gzip.compress(file.read_bytes()))
    assert 0 < compressed <= 128 * 1024


def test_other_paths_lead_to_the_page(page, node):
    assert node.get("/")["links"]["page"] == "/ui/"
    for path in ["/ui/keys", "/ui/../openapi.yaml", "/ui//"]:
        response = node.send("GET", path)
        assert (response.status, "Open /ui/" in response.text) == (404, True)
    assert node.send("POST", "/ui/").status == 405
    page.open(f"{node.url}/ui#/regions")
    page.wait("#regions h2", ["1 region"])


def test_the_playground_has_examples(page, tmp_path):
    log = tmp_path / "log"
    command = [PROGRAM, "playground", "--examples", "--port", str(free_port())]
    with log.open("w") as output:
        process = subprocess.Popen(
            command, stderr=output, env=clean_environment() | {"TMPDIR": tmp_path}
        )
    try:
        url = until(lambda: re.search(r"page +(\S+)", log.read_text()), "it names its page")[1]
        page.open(f"{url}#/keys")
        folders = ["accounts/", "config/", "orders/", "products/", "sessions/"]
        page.wait(".listing code", folders)
        page.click("nav a", "Regions")
        page.wait("#regions h2", ["6 regions"])
        page.open("about:blank")
        origin = url.removesuffix("/ui/")
        assert send(origin, "PUT", "/v1/tokens/admin", {"role": "admin"}).status == 201
        until(lambda: "they have no token" in log.read_text(), "the examples stop")
        assert log.read_text().count("status=401") <= 1
        process.send_signal(signal.SIGINT)
        assert process.wait(WAIT_SECONDS) == 0
        assert log.read_text().endswith("stopped cleanly, nothing to undo\n")
    finally:
        process.kill()
        process.wait()
