"""The key browser: folders, values, conditional writes, history and undo."""

import base64
from datetime import datetime
from urllib.parse import quote

import pytest
from harness import WAIT_SECONDS, until

LIST = ".listing li code"
VALUE = "#key .value"


def put(node, key, value, space="", **fields):
    pair = [text if isinstance(text, bytes) else text.encode() for text in (key, value)]
    key, value = (base64.b64encode(text).decode() for text in pair)
    body = {"key_base64": key, "value_base64": value, **fields}
    return node.succeed("PUT", f"/v1/{space}entry", body)["version"]


def value_of(node, key, space=""):
    response = node.send("GET", f"/v1/{space}entry?encoding=base64&key={quote(key)}")
    assert response.status in (200, 404), response
    return base64.b64decode(response.json()["value_base64"]) if response.status == 200 else None


def test_folders_are_paged_filtered_and_followed(page, node):
    puts = [{"op": "put", "key": f"paged/{number:03}", "value": ""} for number in range(130)]
    assert node.send("POST", "/v1/txn", {"then": puts}).status == 200
    put(node, "paged/!sub/deep", "below")
    page.open(f"{node.url}/ui/#/keys")
    page.click(LIST, "paged/")
    page.wait(LIST, ["!sub/", *(f"{number:03}" for number in range(99))])
    page.click("button", "Next")
    page.wait(LIST, [f"{number:03}" for number in range(99, 130)])
    page.click("button", "Count keys")
    page.wait(".count", "131 keys")

    page.type("#folder input", "12")
    page.wait(LIST, [f"12{digit}" for digit in range(10)])
    put(node, "paged/12x", "new")
    page.wait(LIST, "12x")
    assert page.run("return document.activeElement.value") == "12"

    page.type("#folder input", "!")
    page.click(LIST, "!sub/")
    page.click(LIST, "deep")
    page.wait(VALUE, ["below"])
    page.click(".crumbs a", "paged/")
    page.wait(LIST, "000")


def test_a_folder_is_not_smaller_than_its_parts(page, node):
    for key in ("sized/a/1", "sized/b/1"):
        put(node, key, "")
    page.open(f"{node.url}/ui/")
    # A node answers like this once it has compressed the keys into a table.
    page.run("""
        const original = window.fetch;
        window.fetch = async (url, options) => url.pathname.endsWith("/v1/sizes")
            ? Response.json({sizes: [{bytes: 400}, {bytes: 300}, {bytes: 200}]})
            : original(url, options);
        location.hash = "#/keys?prefix=sized/";
    """)
    page.wait("#total", "About 500 B")


def test_keys_and_values_stay_text(page, node):
    markup = "<img src=x onerror=document.title=1><script>document.title=1<\\script>"
    names = {
        markup.encode(): markup.replace("\\", "\\\\"),
        b"..": "..",
        b"a&key=b#?%41 +": "a&key=b#?%41 +",
        "\u202egnp.é".encode(): "\\xe2\\x80\\xaegnp.é",
        b"\x00\xff\n": "\\x00\\xff\\x0a",
        b"\xff" * 4091: "\\xff" * 4091,
    }
    for number, name in enumerate(names):
        put(node, b"text/" + name, f"{number}{markup}")
    page.open(f"{node.url}/ui/#/keys?prefix=text/")
    for number, name in enumerate(names.values()):
        page.click(LIST, name)
        page.wait(VALUE, [f"{number}{markup}"])
        assert page.texts("#key h2") == [f"text/{name}"]
    # The dialog shows the last minute, and the clicks above may have taken longer.
    put(node, b"text/" + markup.encode(), "changed")
    page.click("button", "Undo changes…")
    page.wait(".changes code", "<img src=x")
    assert page.texts("body img, body script") == []


def test_values_are_shown_unchanged_and_in_bounded_parts(page, node):
    put(node, "form/json", '{"id":12345678901234567890,"a":[1.0,"\\"}"],"b":{}}')
    put(node, "form/large", "x" + "é" * (2**21 - 1))
    page.open(f"{node.url}/ui/#/keys?prefix=form/&key=form/json")
    lines = ["{", '  "id": 12345678901234567890,', '  "a": [', "    1.0,", '    "\\"}"', "  ],"]
    page.wait(VALUE, ["\n".join([*lines, '  "b": {}', "}"])])
    page.click("button", "Hex")
    page.wait(VALUE, "000000  7b 22 69 64")

    page.click(LIST, "large")
    page.wait(VALUE, ["x" + "é" * 2047])
    page.click("button", "Show more")
    page.wait(VALUE, ["x" + "é" * 65535])
    page.click("button", "Download")
    file, expected = page.downloads / "large", value_of(node, "form/large")
    until(lambda: file.exists() and file.read_bytes() == expected, "the value is downloaded")


def test_an_edit_keeps_the_expiry_and_the_changes_of_others(page, node):
    put(node, "edit/a", "first")
    page.open(f"{node.url}/ui/#/keys?prefix=edit/&key=edit/a")
    page.click("button", "Edit")
    page.type("textarea", "mine")
    put(node, "edit/a", "theirs", ttl_seconds=3600)
    page.click("button", "Save")
    page.wait("dialog .notice", "has changed meanwhile")
    assert value_of(node, "edit/a") == b"theirs"
    assert page.run("return document.querySelector('textarea').value") == "mine"

    page.click("button", "Cancel")
    page.wait(VALUE, ["theirs"])
    page.click("button", "Edit")
    page.type("textarea", "mine é")
    page.click("button", "Save")
    page.wait(VALUE, ["mine é"])
    assert "expires_at" in node.get("/v1/entry?key=edit/a")


@pytest.mark.parametrize(("space", "path"), [("kv", "/v1/entry"), ("raw", "/v1/raw/entry")])
def test_an_edit_keeps_the_expiry_whatever_the_clock_of_the_browser(page, node, space, path):
    def expiry():
        text = node.get(f"{path}?key=clock/a").get("expires_at")
        return text and datetime.fromisoformat(text).timestamp()

    node.succeed("PUT", path, {"key": "clock/a", "value": "first", "ttl_seconds": 3600})
    before = expiry()
    page.open(f"{node.url}/ui/#/keys?space={space}&prefix=clock/&key=clock/a")
    page.run("const now = Date.now; Date.now = () => now() + 86400000")
    page.click("button", "Edit")
    page.type("textarea", "second")
    page.click("button", "Save")
    page.wait(VALUE, ["second"])
    assert expiry() == pytest.approx(before, abs=WAIT_SECONDS)

    page.click("button", "Edit")
    page.type("textarea", "third")
    page.click("dialog [name=persist]")
    page.click("button", "Save")
    page.wait(VALUE, ["third"])
    assert expiry() is None


def test_the_editor_formats_json_and_warns_before_it_is_broken(page, node):
    stored = b'{"n":12345678901234567890.10,"n":"a, \\u0062"}'
    formatted = '{\n  "n": 12345678901234567890.10,\n  "n": "a, \\u0062"\n}'
    content = "return document.querySelector('textarea').value"
    put(node, "json/a", stored)
    page.open(f"{node.url}/ui/#/keys?prefix=json/&key=json/a")
    page.click("button", "Edit")
    assert page.run(content) == formatted
    for text, warning in [("[]", "no longer a JSON object"), ('{"n":6', "no longer JSON")]:
        page.type("textarea", text)
        page.click("button", "Save")
        page.wait("dialog .notice", warning)
        # The confirmation does not apply to the next text.
        page.click("[name=anyway]")
    page.type("textarea", stored.decode())
    page.click("button", "Format JSON")
    assert page.run(content) == formatted
    page.click("button", "Save")
    page.wait("dialog", [])
    assert value_of(node, "json/a") == stored

    page.click("button", "New key")
    page.type("[name=key]", "json/b")
    page.type("textarea", "{ a")
    page.click("button", "Save")
    page.wait("dialog .notice", "This is not JSON")
    assert value_of(node, "json/b") is None
    page.click("[name=anyway]")
    page.click("button", "Save")
    page.wait(VALUE, ["{ a"])


def test_raw_keys_are_created_edited_and_deleted(page, node):
    put(node, "lines", "a\r\n", "raw/")
    page.open(f"{node.url}/ui/#/keys")
    page.click("button", "/v1/raw")
    page.click(LIST, "lines")
    page.click("button", "Edit")
    assert page.run("return document.querySelector('textarea').value") == "61 0d 0a"
    page.type("textarea", "0")
    page.click("button", "Save")
    page.wait("dialog .notice", "not hexadecimal")
    page.type("textarea", "00 ff")
    page.click("button", "Save")
    page.wait(VALUE, "00 ff")
    assert value_of(node, "lines", "raw/") == b"\x00\xff"

    page.click("button", "New key")
    page.type("[name=key]", "lines")
    page.click("button", "Save")
    page.wait("dialog .notice", "This key exists")
    page.type("[name=key]", "new/\\x00")
    page.type("textarea", "made")
    page.click("button", "Save")
    page.wait(VALUE, ["made"])
    assert value_of(node, "new/\x00", "raw/") == b"made"

    page.click("#key button", "Delete")
    page.click("dialog button", "Delete")
    page.wait("#key", "has no value")
    assert value_of(node, "new/\x00", "raw/") is None
    assert page.texts("#toast button") == ["Close"]


def test_history_shows_differences_and_restores_a_version(page, node):
    for value in ["a\nb\nc", "a\nB\nc\nd", "last"]:
        put(node, "past/a", value)
    page.open(f"{node.url}/ui/#/keys?prefix=past/&key=past/a")
    page.wait(VALUE, ["last"])
    page.click(".versions li:nth-child(2) [aria-expanded]")
    page.wait(".difference", ["  a\n- b\n+ B\n  c\n+ d\n"])
    page.click(".versions li:nth-child(3) button", "Restore")
    page.wait("dialog", "restores 1 key")
    assert value_of(node, "past/a") == b"last"
    page.click("dialog button", "Restore")
    page.wait(VALUE, ["a\nb\nc"])

    page.click("#key button", "Delete")
    page.click("dialog button", "Delete")
    page.wait("#key", "has no value")
    page.wait("#toast", "Deleted past/a")
    page.click("#toast button", "Undo")
    page.click("dialog button", "Restore")
    page.wait(VALUE, ["a\nb\nc"])


def test_the_undo_of_a_folder_spans_regions_and_keeps_later_changes(page, new_cluster):
    (node,) = cluster = new_cluster(1)
    cluster.split("undo/m", "kv")
    for key in ["undo/a", "undo/b", "undo/z", "outside"]:
        put(node, key, "new")
    page.open(f"{node.url}/ui/#/keys?prefix=undo/")
    page.click("button", "Undo changes…")
    page.type("dialog input", "5")
    page.wait(".changes code", ["undo/a", "undo/b", "undo/z"])
    put(node, "undo/b", "later")
    page.click("dialog button", "Restore")
    page.wait("#toast", "deleted 2 keys. Kept 1 key")
    page.wait(LIST, ["b"])
    assert value_of(node, "outside") == b"new"

    page.click("#toast button", "Undo")
    page.click("dialog button", "Restore")
    page.wait(LIST, ["a", "b", "z"])
    assert value_of(node, "undo/b") == b"later"
