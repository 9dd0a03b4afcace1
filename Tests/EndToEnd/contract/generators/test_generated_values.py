"""Each generated client writes back what it has read, and sends a request as it was meant.

The programs `values` take the same steps in each language, and print what they see.
"""

import json
from decimal import Decimal

import pytest
from generated import HERE, run_go, run_java, run_python, run_typescript
from harness.proxy import Proxy

DOCUMENT = """{"price": 19.99, "none": null, "text": "é鍵🪶<\\"1e99", "digits": "9007199254740993",
  "long": [9007199254740993, 123456789012345678901234567890, {"n": -0.10000000000000000001}],
  "small": 1e-400, "empty": [{}, [], "", false, 0, null]}""".encode()
BYTES = {"bytes": bytes(range(256)), "empty": b""}
SEEN = """changes: in/empty
no prefix: refused
no alternative: refused
first page: 3
lost put: unknown
lost delete: unknown
"""


def run(language, client, proxy):
    url = proxy.url
    if language == "python":
        return run_python(client, "client_values.py", url)
    if language == "go":
        return run_go(client, HERE / "go/values.go", url)
    if language == "java":
        return run_java(client, "Values", proxy.node.url, url)
    return run_typescript(client, "values", url)


def exactly(text):
    return json.loads(text, parse_float=Decimal)


@pytest.mark.tools
@pytest.mark.parametrize("language", ["go", "java", "python", "typescript-fetch"])
def test_values_and_arguments_keep_their_meaning(language, node, generated):
    for name, value in {"document": DOCUMENT, **BYTES}.items():
        node.succeed("PUT", f"/v1/kv/in/{name}", value)
    for key in "out/merged", "out/deleted":
        node.succeed("PUT", f"/v1/kv/{key}", b'{"a":1,"b":2}')
    with Proxy(node) as proxy:
        proxy.is_write = lambda request: request.path.startswith("/v1/kv/lost")
        proxy.steps = ["lose", "lose"]
        try:
            assert run(language, generated(language), proxy) == SEEN
        finally:
            proxy.shutdown()
    assert len(proxy.writes) == 2

    def stored(name):
        response = node.send("GET", f"/v1/kv/out/{name}")
        return response.body if response.status == 200 else response.status

    assert exactly(stored("row")) == exactly(stored("entry")) == exactly(DOCUMENT)
    assert {name: stored(name) for name in BYTES} == BYTES
    assert (stored("merged"), stored("deleted")) == (b'{"b":2}', 404)


@pytest.mark.tools
def test_python_repeats_only_the_requests_for_which_that_is_safe(node, generated):
    run_python(generated("python"), "client_retries.py", node.url)
