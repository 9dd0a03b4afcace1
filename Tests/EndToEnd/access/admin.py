"""Requests with tokens, and a node or cluster that has them."""

from harness import Client, Response, until


def send(node, secret, request, body=None, headers=None):
    """Sends "METHOD TARGET". The body of a watch is left unread, because it has no end."""
    method, target = request.split()
    with Client(node.url, secret) as client, client.open(method, target, body, headers) as response:
        is_endless = target.startswith("/v1/watch") and response.status == 200
        return Response(response.status, response.headers, b"" if is_endless else response.read())


def right(space, prefix, actions="rw"):
    return {"space": space, "prefix": prefix, "read": "r" in actions, "write": "w" in actions}


class Admin:
    """Creates the first token of a cluster, and further ones with it."""

    def __init__(self, node):
        self.node = node
        self.secret = None
        self.secret = self.create("admin", role="admin")
        self.file = node.folder / "admin.token"
        self.file.write_text(self.secret + "\n")

    def send(self, request, body=None):
        answer = send(self.node, self.secret, request, body)
        assert answer.status in (200, 201), answer.text
        return answer

    def create(self, name, *rights, **terms):
        """Returns the secret."""
        return self.send(f"PUT /v1/tokens/{name}", {"rights": rights, **terms}).json().get("secret")


def await_status(node, secret, request, status, **limit):
    what = f"{request} gets {status}"
    until(lambda: send(node, secret, request).status == status, what, pause=0.1, **limit)
