"""The settings that the applications for Django share."""

import django
from django.conf import settings
from django.core.management import call_command


def migrate(applications, middleware=(), **options):
    standard = ["auth", "contenttypes", "sessions", "messages", "staticfiles", "postgres"]
    settings.configure(
        DATABASES={"default": {"ENGINE": "martlet.orm.django", "NAME": "postgres"}},
        INSTALLED_APPS=[*(f"django.contrib.{name}" for name in standard), *applications],
        MIDDLEWARE=[
            "django.contrib.sessions.middleware.SessionMiddleware",
            "django.contrib.auth.middleware.AuthenticationMiddleware",
            "django.contrib.messages.middleware.MessageMiddleware",
            *middleware,
        ],
        TEMPLATES=[
            {
                "BACKEND": "django.template.backends.django.DjangoTemplates",
                "APP_DIRS": True,
                "OPTIONS": {"context_processors": ["django.template.context_processors.request"]},
            }
        ],
        EMAIL_BACKEND="django.core.mail.backends.locmem.EmailBackend",
        PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
        ALLOWED_HOSTS=["testserver"],
        SECRET_KEY="only for this test",
        STATIC_URL="/static/",
        **options,
    )
    django.setup()
    call_command("migrate", verbosity=0, skip_checks=True)
