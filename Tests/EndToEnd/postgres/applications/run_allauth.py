"""A user signs up, confirms an address and logs in."""

import re
import sys

from django.apps import apps
from django.core import mail
from django.db import IntegrityError
from django.test import Client
from django_site import migrate

migrate(
    ["allauth", "allauth.account", "allauth.socialaccount"],
    ["allauth.account.middleware.AccountMiddleware"],
    ROOT_URLCONF="allauth.urls",
    ACCOUNT_EMAIL_VERIFICATION="mandatory",
    ACCOUNT_SIGNUP_FIELDS=["username*", "email*", "password1*"],
)
name, browser = sys.argv[1], Client()
browser.post("/signup/", {"username": name, "email": f"{name}@example.org", "password1": "secret"})
browser.post(re.search(r"/confirm-email/\S+", mail.outbox[0].body)[0])
browser.post("/login/", {"login": name, "password": "secret"})
user, addresses = browser.session["_auth_user_id"], apps.get_model("account.EmailAddress").objects
for is_primary in (True, False):
    try:
        addresses.create(user_id=user, email="spare@example.org", primary=is_primary)
    except IntegrityError:
        print("refused a second primary address")
print(list(addresses.order_by("id").values_list()))
