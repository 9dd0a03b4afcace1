"""An OpenID provider of django-oauth-toolkit on loopback, with one client and two users.

    python openid_provider.py PORT KEY_FILE...

It signs with the first key, publishes all, and keeps its database in the working directory.
"""

import sys
from pathlib import Path
from wsgiref.simple_server import make_server

from django.conf import settings
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.urls import include, path

PAGES = {"registration/login.html": '<form method="post">{% csrf_token %}{{ form }}</form>'}
urlpatterns = []


def configure(keys):
    settings.configure(
        SECRET_KEY="only for this test",
        ALLOWED_HOSTS=["127.0.0.1"],
        ROOT_URLCONF=__name__,
        DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "provider.db"}},
        INSTALLED_APPS=[
            "django.contrib.auth",
            "django.contrib.contenttypes",
            "django.contrib.sessions",
            "oauth2_provider",
        ],
        MIDDLEWARE=[
            "django.contrib.sessions.middleware.SessionMiddleware",
            "django.contrib.auth.middleware.AuthenticationMiddleware",
        ],
        TEMPLATES=[
            {
                "BACKEND": "django.template.backends.django.DjangoTemplates",
                "OPTIONS": {"loaders": [("django.template.loaders.locmem.Loader", PAGES)]},
            }
        ],
        OAUTH2_PROVIDER={
            "OIDC_ENABLED": True,
            "OIDC_RSA_PRIVATE_KEY": keys[0],
            "OIDC_RSA_PRIVATE_KEYS_INACTIVE": keys[1:],
            "SCOPES": {"openid": "Sign in"},
        },
    )


def create_database(port):
    # Models can be imported only after the configuration.
    from django.contrib.auth.models import User
    from oauth2_provider.models import Application

    call_command("migrate", verbosity=0)
    for name in ("first", "second"):
        User.objects.create_user(name, password=f"password of {name}")
    Application.objects.create(
        client_id="notes",
        client_type=Application.CLIENT_PUBLIC,
        authorization_grant_type=Application.GRANT_AUTHORIZATION_CODE,
        redirect_uris=f"http://127.0.0.1:{port}/callback",
        algorithm=Application.RS256_ALGORITHM,
        skip_authorization=True,
    )


def main(port, *key_files):
    configure([Path(file).read_text() for file in key_files])
    application = get_wsgi_application()
    urlpatterns.append(path("accounts/", include("django.contrib.auth.urls")))
    urlpatterns.append(path("o/", include("oauth2_provider.urls")))
    if not Path("provider.db").exists():
        create_database(port)
    with make_server("127.0.0.1", int(port), application) as server:
        print("listening", flush=True)
        server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
