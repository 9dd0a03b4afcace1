"""Lets an `Issuer` sign browsers in: the code flow with PKCE, and refresh tokens that work once."""

import hashlib
import json
import secrets
from urllib.parse import parse_qsl, urlencode

from issuer import Handler, Issuer
from jwt.utils import base64url_encode


class LoginIssuer(Issuer):
    def __init__(self):
        super().__init__()
        self.RequestHandlerClass = LoginHandler
        self.discovery["authorization_endpoint"] = self.url + "/authorize"
        self.discovery["token_endpoint"] = self.url + "/token"
        # The subject of the next visitor, and the `expires_in` of the next JWTs.
        self.visitor, self.expires_in = None, 300
        self.grants = {}
        # If it is set, the error with which visitors are sent back.
        self.refusal = None

    def grant(self, request):
        self.grants[code := secrets.token_hex()] = request
        return code


class LoginHandler(Handler):
    def end_headers(self):
        self.send_header("Access-Control-Allow-Origin", "*")
        super().end_headers()

    def do_GET(self):
        path, _, query = self.path.partition("?")
        if path != "/authorize":
            return super().do_GET()
        request = dict(parse_qsl(query), sub=self.server.visitor)
        refusal = self.server.refusal
        result = {"error": refusal} if refusal else {"code": self.server.grant(request)}
        reply = urlencode(result | {"state": request["state"]})
        self.respond(302, b"", {"Location": f"{request['redirect_uri']}?{reply}"})

    def do_POST(self):
        issuer = self.server
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        if form["grant_type"] == "refresh_token":
            if not (request := issuer.grants.pop(form["refresh_token"], None)):
                return self.respond(400, b'{"error":"invalid_grant"}', {})
        else:
            request = issuer.grants.pop(form["code"])
            digest = hashlib.sha256(form["code_verifier"].encode()).digest()
            assert base64url_encode(digest).decode() == request["code_challenge"]
            assert form["redirect_uri"] == request["redirect_uri"]
        claims = {"iss": issuer.discovery["issuer"], "aud": form["client_id"]}
        signed = issuer.sign(request["sub"], expires_in=issuer.expires_in, **claims)
        tokens = {"id_token": signed, "refresh_token": issuer.grant(request)}
        self.respond(200, json.dumps(tokens).encode(), {})
