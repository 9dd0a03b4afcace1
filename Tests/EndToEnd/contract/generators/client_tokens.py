#!/usr/bin/env python3
"""Creates, uses and revokes tokens with the generated client: client_tokens.py FOLDER URL"""

import hashlib
import sys

from client_versioned import client, fails, same
from martlet_client import AccessApi, ApiClient, Configuration, KVApi, models
from signin.issuer import Issuer


def holder(**credential):
    return ApiClient(Configuration(host=sys.argv[2], **credential))


stranger = AccessApi(client)
same(stranger.list_tokens().enforced, False)
fails(404, "token_not_found", stranger.get_own_token)
fails(409, "last_admin", stranger.put_token, "first", models.TokenSetting(role="monitor"))
root = stranger.put_token("root", models.TokenSetting(role="admin"))
same(root.pending_stores, [])
fails(401, "unauthenticated", stranger.list_tokens)

admin = AccessApi(holder(access_token=root.secret))
right = models.TokenRight(space="kv", prefix="shop/", read=True, write=True)
setting = models.TokenSetting(rights=[right], ttl_seconds=3600, requests_per_second=1000)
shop = admin.put_token("shop", setting, if_none_match="*")
fails(412, "precondition_failed", admin.put_token, "shop", setting, if_none_match="*")
same(admin.get_token("shop").rights, [right])
same(admin.get_token("shop").secret, None)
page = admin.list_tokens(limit=1)
same([each.name for each in page.tokens], ["root"])
same([each.name for each in admin.list_tokens(cursor=page.next_cursor).tokens], ["shop"])

by_password = holder(username="", password=shop.secret)
same(AccessApi(by_password).get_own_token().id, shop.id)
KVApi(by_password).put_value("shop/1", b"one")
fails(403, "permission_denied", KVApi(by_password).get_value, "plain")
fails(403, "permission_denied", AccessApi(by_password).list_tokens)

own = models.TokenSetting(secret_sha256=hashlib.sha256(b"chosen").hexdigest())
same(admin.put_token("shop", own).id, shop.id)
fails(401, "unauthenticated", KVApi(by_password).get_value, "shop/1")
same(KVApi(holder(access_token="chosen")).get_value("shop/1"), b"one")

same(admin.revoke_token("shop").pending_stores, [])
fails(401, "unauthenticated", KVApi(holder(access_token="chosen")).get_value, "shop/1")
fails(404, "token_not_found", admin.get_token, "shop")
fails(409, "last_admin", admin.revoke_token, "root")

with Issuer() as issuer:
    home = models.TokenRight(space="kv", prefix="users/{sub}/", read=True, write=True)
    claims = {"/realm/roles": "user"}
    rule = models.JwtSetting(issuer=issuer.url, audience="notes", claims=claims)
    users = admin.put_token("users", models.TokenSetting(rights=[home], jwt=rule))
    same((users.jwt.claims, users.secret), (claims, None))
    rule.jwks = issuer.jwks()
    given = admin.put_token("users", models.TokenSetting(rights=[home], jwt=rule))
    same((given.jwt.jwks, given.fetched_jwks), (users.fetched_jwks, None))
    user = holder(access_token=issuer.sign("u17", realm={"roles": ["user"]}))
    caller = AccessApi(user).get_own_token()
    same((caller.subject, caller.jwt.issuer), ("u17", issuer.url))
    KVApi(user).put_value(caller.rights[0].prefix + "draft", b"one")
print("tokens")
