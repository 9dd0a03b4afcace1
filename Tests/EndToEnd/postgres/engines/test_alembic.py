"""Alembic's commands give the same scripts, schemas and rows in Martlet as with local tables."""

from pathlib import Path

import martlet.orm.alembic  # noqa: F401
import pytest
import sqlalchemy as sa
from alembic import command
from alembic.autogenerate import compare_metadata
from alembic.config import Config
from alembic.migration import MigrationContext
from alembic_changes import CHANGES, REFUSED, model
from migrating import MANY_ROWS, checksum, fill
from reflection import reflect

pytestmark = pytest.mark.long
ENVIRONMENT = """
from alembic import context

given = context.config.attributes
with given["engine"].connect() as connection:
    context.configure(connection, target_metadata=given["model"], compare_server_default=True)
    with context.begin_transaction():
        context.run_migrations()
"""
TEMPLATE = """
import sqlalchemy as sa
from alembic import op
${imports or ""}
revision, down_revision = ${repr(up_revision)}, None
<% script = config.attributes["script"] or (upgrades, downgrades) %>
def upgrade():
    ${script[0]}

def downgrade():
    ${script[1]}
"""


class Project:
    """Filled tables, and Alembic's folder with one revision that is not applied yet.

    Without `rows`, it uses the tables of an earlier project.
    """

    def __init__(self, engine, folder, change, rows=50):
        self.engine = engine
        (folder / "versions").mkdir(parents=True)
        (folder / "env.py").write_text(ENVIRONMENT)
        (folder / "script.py.mako").write_text(TEMPLATE)
        before = model(**change.before)
        before.create_all(engine)
        if rows and "items" in before.tables:
            self._fill(rows)
        self.config = Config(attributes={"engine": engine, "script": change.script})
        self.config.set_main_option("script_location", str(folder))
        self.config.attributes["model"] = before
        command.check(self.config)
        self.config.attributes["model"] = model(**change.after)
        revision = command.revision(self.config, autogenerate=True, rev_id="1")
        self.script = Path(revision.path).read_text()

    def contents(self):
        found = reflect(self.engine)
        with self.engine.connect() as connection:
            for table in found["tables"]:
                found[table, "rows"] = connection.exec_driver_sql(checksum(table)).all()
        return found

    def _fill(self, rows):
        with self.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            run = connection.exec_driver_sql
            run("INSERT INTO sizes SELECT generate_series(0, 9)")
            fill(run, "items (id, name, size, price)", "n, 'item ' || n, mod(n, 10), n / 4.0", rows)


def migrate(kind, attached, local, folder, rows):
    """Compares the schemas after the upgrade and after the downgrade, and yields their tables."""

    def compare():
        contents = tested.contents()
        assert contents == expected.contents(), kind
        return contents["tables"]

    expected = Project(local, folder / "local", CHANGES[kind], rows)
    tested = Project(attached, folder / "attached", CHANGES[kind], rows)
    assert tested.script == expected.script
    assert "op." in tested.script
    for project in (expected, tested):
        command.upgrade(project.config, "head")
        command.check(project.config)
    yield from compare()
    for project in (expected, tested):
        command.downgrade(project.config, "base")
    yield from compare()


@pytest.mark.parametrize("kind", CHANGES)
def test_migration(kind, attached, local, sql, tmp_path):
    for table in migrate(kind, attached, local, tmp_path, 50):
        assert sql.run(f"SELECT * FROM martlet.check('{table}')") == []


def series():
    """Kinds that begin with the same model share its rows. Those that lose values come last."""
    found = {}
    for kind in sorted(CHANGES, key=lambda kind: kind.startswith(("drop", "convert"))):
        # An UPDATE or INSERT of all rows exceeds the keys of a transaction.
        if kind not in ("update_rows", "recreate_table"):
            found.setdefault(tuple(CHANGES[kind].before), []).append(kind)
    return list(found.values())


@pytest.mark.parametrize("kinds", series(), ids=lambda kinds: kinds[0])
def test_migrations_of_many_rows(kinds, attached, local, sql, tmp_path):
    for kind in kinds:
        rows = MANY_ROWS if kind == kinds[0] else 0
        tables = list(migrate(kind, attached, local, tmp_path / kind, rows))
    for table in set(tables) & set(sa.inspect(attached).get_table_names()):
        assert sql.run(f"SELECT * FROM martlet.check('{table}')") == []


@pytest.mark.parametrize("kind", REFUSED)
def test_a_refused_migration_changes_nothing(kind, attached, local, tmp_path):
    command.upgrade(Project(local, tmp_path / "local", REFUSED[kind]).config, "head")
    tested = Project(attached, tmp_path / "attached", REFUSED[kind])
    before = tested.contents()
    with pytest.raises(sa.exc.NotSupportedError):
        command.upgrade(tested.config, "head")
    assert tested.contents() == before


def proposals(engine, metadata, **options):
    with engine.connect() as connection:
        context = MigrationContext.configure(connection, opts=options)
        return [change[0] for change in compare_metadata(context, metadata)]


def indexed(columns, **options):
    metadata = model()
    items = metadata.tables["items"]
    items.append_constraint(sa.Index("listed", *columns(items.c), **options))
    return metadata


@pytest.mark.parametrize(
    ("columns", "options"),
    [
        (lambda c: [c.size.desc(), c.name], {}),
        (lambda c: [c.size.desc().nulls_last(), c.name.nulls_first()], {"unique": True}),
        (lambda c: [sa.text("size desc")], {}),
        (lambda c: [c.size], {"postgresql_include": ["name"]}),
        (lambda c: [c.size], {"postgresql_using": "hash", "postgresql_with": {"fillfactor": 50}}),
        (lambda c: [c.name], {"postgresql_ops": {"name": "varchar_pattern_ops"}}),
    ],
)
def test_index_options_without_an_effect_are_no_change(columns, options, attached):
    metadata = indexed(columns, **options)
    metadata.create_all(attached)
    assert proposals(attached, metadata) == []
    assert len(metadata.tables["items"].indexes) == 1


def test_other_changes_of_a_descending_index_are_found(attached):
    indexed(lambda c: [c.size.desc()]).create_all(attached)
    for changed in (
        indexed(lambda c: [c.name.desc()]),
        indexed(lambda c: [c.size.desc()], unique=True),
        indexed(lambda c: [c.size.desc()], postgresql_nulls_not_distinct=True),
    ):
        assert proposals(attached, changed) == ["remove_index", "add_index"]


def test_directions_count_in_local_tables(new_engine, schema, local):
    indexed(lambda c: [c.size]).create_all(local)
    engine = new_engine("martlet://", f"local_{schema}")
    assert proposals(engine, indexed(lambda c: [c.size.desc()])) == ["remove_index", "add_index"]


def test_a_model_with_an_attached_and_a_local_schema(new_engine, schema, local):
    def is_included(name, kind, _):
        return kind != "schema" or name in schemas

    schemas, metadata = (schema, f"local_{schema}"), sa.MetaData()
    for name in schemas:
        indexed(lambda c: [c.size.desc()]).tables["items"].to_metadata(metadata, schema=name)
    engine = new_engine("martlet://", "public")
    metadata.create_all(engine)
    assert proposals(engine, metadata, include_schemas=True, include_name=is_included) == []
