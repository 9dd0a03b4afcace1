"""Django's migrations and its ORM, through psycopg, with no setting but the search path."""

import os

import django
import pytest
from django.conf import settings
from django.core.management import call_command
from django.db import IntegrityError, connection, migrations, models, transaction
from django.db.migrations.state import ProjectState
from sessions import Session

pytestmark = pytest.mark.long
APPS = ["admin", "auth", "contenttypes", "sessions", "sites", "flatpages", "redirects"]


@pytest.fixture(scope="module", autouse=True)
def project():
    with Session() as sql:
        sql.attach("django", os.environ["MARTLET_URL"])
    options = {"options": f"{os.environ.get('PGOPTIONS', '')} -c search_path=django"}
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "OPTIONS": options}
    settings.configure(
        DATABASES={"default": database},
        INSTALLED_APPS=[f"django.contrib.{name}" for name in APPS],
        SECRET_KEY="test",
        SITE_ID=1,
    )
    django.setup()
    call_command("migrate", verbosity=0)
    yield
    connection.close()


def test_queries(second_server):
    from django.contrib.auth.models import Group, Permission, User

    User.objects.bulk_create(User(username=f"user{number}") for number in range(30))
    ada, _ = User.objects.update_or_create(username="ada", defaults={"email": "ada@example.org"})
    staff, _ = Group.objects.get_or_create(name="staff")
    staff.permissions.add(Permission.objects.get(codename="add_user"))
    staff.user_set.add(ada, *User.objects.filter(username__startswith="user2"))
    assert User.objects.get(pk=ada.pk).has_perm("auth.add_user")
    assert Group.objects.annotate(size=models.Count("user")).get().size == 12
    with transaction.atomic():
        locked = User.objects.select_for_update().get(username="ada")
        with pytest.raises(IntegrityError), transaction.atomic():
            User.objects.create(username="user1")
        locked.first_name = "Ada"
        locked.save()
    User.objects.bulk_create(
        [User(username="ada", last_name="King")],
        update_conflicts=True,
        unique_fields=["username"],
        update_fields=["last_name"],
    )
    assert len(list(User.objects.iterator(chunk_size=7))) == 31
    # Django cascades by itself.
    assert staff.delete()[0] == 14
    with second_server.attached("django", os.environ["MARTLET_URL"]) as other:
        names = "SELECT first_name, last_name FROM auth_user WHERE username = 'ada'"
        assert other.run(names) == [("Ada", "King")]
        assert other.run("TABLE auth_user_groups") == []


def test_changes_of_a_model_with_rows():
    def apply(*operations):
        nonlocal state
        migration = migrations.Migration("step", "shop")
        migration.operations = operations
        with connection.schema_editor() as editor:
            state = migration.apply(state, editor)
        return state.apps.get_model("shop", "Item")

    def owner():
        return models.ForeignKey("shop.Owner", models.CASCADE, null=True)

    state = ProjectState()
    item = apply(
        migrations.CreateModel("Owner", [("id", models.AutoField(primary_key=True))]),
        migrations.CreateModel(
            "Item",
            [
                ("id", models.BigAutoField(primary_key=True)),
                ("name", models.CharField(max_length=5, unique=True)),
                ("size", models.IntegerField(null=True, db_index=True)),
                ("owner", owner()),
            ],
        ),
    )
    item.objects.create(name="a")
    item.objects.create(name="b", size=2)
    price = models.DecimalField(max_digits=6, decimal_places=2, default=1)
    for operation in [
        migrations.AddField("Item", "price", price),
        migrations.AddField("Item", "extra", models.JSONField(default=dict)),
        migrations.AlterField("Item", "name", models.CharField(max_length=9, unique=True)),
        migrations.AlterField("Item", "name", models.CharField(max_length=9)),
        migrations.AlterField("Item", "size", models.BigIntegerField(default=0, db_index=True)),
        migrations.AlterUniqueTogether("Item", {("name", "size")}),
        migrations.AlterUniqueTogether("Item", set()),
        migrations.AddIndex("Item", models.Index(fields=["-price"], name="by_price")),
        migrations.RemoveIndex("Item", "by_price"),
        migrations.RenameField("Item", "size", "weight"),
        migrations.RemoveField("Item", "owner"),
        migrations.AddField("Item", "owner", owner()),
    ]:
        item = apply(operation)
    item.objects.create(name="b", weight=2)
    rows = item.objects.order_by("id").values_list("name", "weight", "price", "extra")
    assert list(rows) == [("a", 0, 1, {}), ("b", 2, 1, {}), ("b", 2, 1, {})]


def test_migrations_can_be_undone():
    call_command("migrate", "contenttypes", "zero", verbosity=0)
    assert "auth_user" not in connection.introspection.table_names()
    call_command("migrate", verbosity=0)
    assert "auth_user" in connection.introspection.table_names()
