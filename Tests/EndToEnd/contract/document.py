"""openapi.yaml without references, for the tests that follow from it."""

from typing import Any

import yaml
from check_exchanges import resolve
from tools import DESCRIPTION

Json = dict[str, Any]


def load() -> Json:
    """Each schema has its name as `title`."""
    document = yaml.load(DESCRIPTION.read_bytes(), yaml.CSafeLoader)
    for name, schema in document["components"]["schemas"].items():
        schema["title"] = name
    return resolve(document, document)


DOCUMENT = load()
OPERATIONS = {
    operation["operationId"]: operation | {"method": method.upper(), "path": path}
    for path, item in DOCUMENT["paths"].items()
    for method, operation in item.items()
}
