"""Django's migrations and its ORM, through psycopg.

The default database has PostgreSQL's backend and no setting but the search path. The others compare
Martlet's backend with PostgreSQL's.
"""

import io
import os

import django
import pytest
from django.conf import settings
from django.core.management import call_command
from django.db import IntegrityError, connection, connections, migrations, models, transaction
from django.db.migrations.state import ProjectState
from django_changes import BOOKS, CHANGES, MODELS
from migrating import MANY_ROWS, checksum, fill
from sessions import Session, identifier

pytestmark = pytest.mark.long
APPS = ["admin", "auth", "contenttypes", "sessions", "sites", "flatpages", "redirects"]
COMPARED = ("local", "attached")


def database(engine, search_path, name="postgres"):
    options = {"options": f"{os.environ.get('PGOPTIONS', '')} -c search_path={search_path}"}
    return {"ENGINE": engine, "NAME": name, "OPTIONS": options}


@pytest.fixture(scope="module", autouse=True)
def project():
    with Session() as sql:
        sql.attach("django", os.environ["MARTLET_URL"])
        sql.attach("django_attached", os.environ["MARTLET_URL"])
        sql.run("CREATE SCHEMA django_local")
    settings.configure(
        DATABASES={
            "default": database("django.db.backends.postgresql", "django"),
            "local": database("django.db.backends.postgresql", "django_local"),
            "attached": database("martlet.orm.django", "django_attached"),
            "mixed": database("martlet.orm.django", "django_local,django_attached"),
            "no_extension": database("martlet.orm.django", "django_attached,public", "template1"),
        },
        INSTALLED_APPS=[f"django.contrib.{name}" for name in APPS],
        SECRET_KEY="test",
        SITE_ID=1,
    )
    django.setup()
    for alias in ("default", *COMPARED):
        call_command("migrate", database=alias, verbosity=0)
    yield
    connections.close_all()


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


def introspect(alias):
    introspection, found = connections[alias].introspection, {}
    with connections[alias].cursor() as cursor:
        for table in introspection.table_names(cursor):
            found[table, "columns"] = introspection.get_table_description(cursor, table)
            found[table, "sequences"] = introspection.get_sequences(cursor, table)
            found[table, "relations"] = introspection.get_relations(cursor, table)
            for name, constraint in introspection.get_constraints(cursor, table).items():
                found[table, name] = constraint
    return found


def test_introspection_and_inspectdb():
    def inspectdb(alias):
        output = io.StringIO()
        call_command("inspectdb", database=alias, stdout=output)
        return output.getvalue()

    assert introspect("attached") == introspect("local")
    assert inspectdb("attached") == inspectdb("local")
    assert "unique_together = (('app_label', 'model'),)" in inspectdb("attached")


def test_a_hidden_table_adds_no_index():
    with transaction.atomic("mixed"), connections["mixed"].cursor() as cursor:
        cursor.execute("CREATE INDEX hidden ON django_attached.auth_user (email)")
        assert introspect("mixed") == introspect("local")
        transaction.set_rollback(True, "mixed")


@pytest.mark.parametrize("alias", ["attached", "no_extension"])
def test_a_unique_index_with_odd_names(alias):
    name = "It's \"50%s\" {a,ü}"
    with transaction.atomic(alias), connections[alias].cursor() as cursor:
        cursor.execute(f"CREATE TABLE {identifier(name)} ({identifier(name)} int)")
        cursor.execute(f"CREATE UNIQUE INDEX odd ON {identifier(name)} ({identifier(name)})")
        found = connections[alias].introspection.get_constraints(cursor, name)["odd"]
        assert (found["columns"], found["unique"], found["index"]) == ([name], True, True)
        transaction.set_rollback(True, alias)


def library_rows(alias):
    tables = connections[alias].introspection.table_names()
    with connections[alias].cursor() as cursor:
        return [cursor.execute(checksum(name)).fetchall() for name in tables if "library" in name]


@pytest.mark.parametrize("rows", [50, MANY_ROWS], ids=["few_rows", "many_rows"])
def test_every_kind_of_migration(rows):
    def apply(operation):
        migration = migrations.Migration("step", "library")
        migration.operations = [operation]
        migration.atomic = "Concurrently" not in type(operation).__name__
        for alias in COMPARED:
            with connections[alias].schema_editor(atomic=migration.atomic) as editor:
                states[alias] = migration.apply(states[alias], editor)
        assert introspect("attached") == introspect("local"), operation
        assert library_rows("attached") == library_rows("local"), operation

    states = {alias: ProjectState() for alias in COMPARED}
    for operation in MODELS:
        apply(operation)
    for alias in COMPARED:
        with connections[alias].cursor() as cursor:
            cursor.execute("INSERT INTO library_author VALUES (1)")
            fill(cursor.execute, *BOOKS, rows)
    for operation in CHANGES:
        apply(operation)
    with connections["attached"].cursor() as cursor:
        assert cursor.execute("SELECT martlet.check('library_volumes')").fetchall() == []
    for name in ("Volume", "Writer"):
        apply(migrations.DeleteModel(name))


@pytest.mark.parametrize("alias", COMPARED)
def test_flush_deletes_rows_and_restarts_sequences(alias):
    from django.contrib.auth.models import Group, User

    users = User.objects.using(alias)
    users.create(username="ada").groups.add(Group.objects.using(alias).create(name="staff"))
    call_command("flush", database=alias, interactive=False, verbosity=0)
    ada = users.create(username="ada")
    assert (ada.pk, ada.groups.count(), users.count()) == (1, 0, 1)
