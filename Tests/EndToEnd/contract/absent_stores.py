"""The stores that Schemathesis lets join. None of them ever starts."""

joined = set()


def note(case, response):
    if case.operation.label == "POST /v1/stores" and response.status_code == 200:
        joined.update({store["store_id"] for store in response.json()["stores"]} - {"1"})


def explain(case, response):
    """Whether the request is for one of them, and has got the documented refusal."""
    asked = (case.query or {}).get("store")
    if case.path == "/v1/requests/{id}":
        # The id of a running request begins with that of its store.
        asked = str(case.path_parameters["id"]).partition("-")[0]
    is_unready = response.status_code == 503 and response.json()["code"] == "not_ready"
    return is_unready and str(asked).lstrip("0") in joined
