"""Hooks of Schemathesis for the declaration of an index.

Random text is no type, so a request that keeps to its schema gets real types and comparisons.
Its names, constants and flags stay random.
No refusal of such a request is excused.
"""

import schemathesis

TYPES = ("text_lower", "int64", "decimal(5,2)", "float64", "bool", "date", "timestamp", "bytes")
#: Characters of a member, with which the largest definition stays within its limit.
MEMBER_LENGTH = 10


def column(number, given):
    # An index refuses a name with an element such as [0], or with a space at its end.
    names = {
        part: f"{number}{given[part][:MEMBER_LENGTH]}".replace("[", "(").strip(" ")
        for part in given.keys() & {"name", "path"}
    }
    return given | names | {"type": TYPES[number]}


def condition(number, given):
    constant = given.get("value", "")[:MEMBER_LENGTH]
    return {"name": f"w{number}", "type": "text", "op": "ne", "value": constant}


@schemathesis.hook
def before_call(context, case, kwargs):
    is_valid = case.meta and case.meta.generation.mode is schemathesis.GenerationMode.POSITIVE
    if case.operation.label != "PUT /v1/indexes/{name}" or not is_valid:
        return
    body = {name: value for name, value in case.body.items() if name != "prefix_base64"}
    # Each has its own prefix, because a key can have only a few indexes.
    case.body = body | {
        "prefix": f"{case.path_parameters['name']}/",
        "columns": [column(*each) for each in enumerate(body["columns"])],
        "where": [condition(*each) for each in enumerate(body.get("where") or ())],
    }
