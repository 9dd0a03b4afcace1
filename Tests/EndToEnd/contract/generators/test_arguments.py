"""Generated clients take their arguments by position, so a new one must follow the released ones.

`REWRITE_SCENARIOS=1` records the present arguments. Do that for each release.
"""

import os

import yaml
from document import OPERATIONS
from generated import HERE

RELEASED = HERE / "released_arguments.yaml"
HEADER = "# The arguments of each operation in the last release. test_arguments.py writes them.\n"


def arguments(operation):
    """The generator puts required arguments first, and the body last among its kind."""
    body = [operation["requestBody"] | {"name": "body"}] if "requestBody" in operation else []
    given = operation.get("parameters", []) + body
    return [each["name"] for each in sorted(given, key=lambda each: not each.get("required"))]


def test_released_arguments_keep_their_positions():
    present = {name: arguments(operation) for name, operation in OPERATIONS.items()}
    for name, released in yaml.safe_load(RELEASED.read_text()).items():
        assert present[name][: len(released)] == released, f"Append new parameters of {name}."
    if os.environ.get("REWRITE_SCENARIOS"):
        RELEASED.write_text(HEADER + yaml.dump(present, default_flow_style=None))
