"""An editor publishes, moves, searches and deletes pages."""

import sys

from django.apps import apps
from django.test import Client
from django.urls import include, path
from django_site import migrate

PARTS = "contrib.forms contrib.redirects embeds sites users snippets documents images search admin"
migrate(
    [*(f"wagtail.{part}" for part in PARTS.split()), "wagtail", "taggit"],
    ROOT_URLCONF=__name__,
    WAGTAIL_SITE_NAME="Birds",
    WAGTAILADMIN_BASE_URL="http://testserver",
    WAGTAIL_ENABLE_UPDATE_CHECK=False,
    WAGTAIL_GRAVATAR_PROVIDER_URL=None,
)
urlpatterns = [path("admin/", include("wagtail.admin.urls")), path("", include("wagtail.urls"))]
name, Page = sys.argv[1], apps.get_model("wagtailcore.Page")
editor, home = apps.get_model("auth.User").objects.create_superuser(name), Page.objects.get(depth=2)
pages = [
    home.add_child(instance=Page(title=f"{name} {bird}", live=False))
    for bird in ("swift", "swallow", "martin")
]
for page in pages:
    page.save_revision(user=editor).publish(user=editor)
pages[1].move(pages[0], "last-child")
pages[2].delete()
print(list(Page.objects.values_list("id", "path", "url_path", "live")))
found = sorted(page.title for page in Page.objects.live().search("swallow"))
assert f"{name} swallow" in found
print(found)
browser = Client()
browser.force_login(editor)
for address in (f"pages/{home.id}/", "pages/search/?q=swift", "reports/site-history/"):
    assert f"{name} swift" in browser.get(f"/admin/{address}").text
