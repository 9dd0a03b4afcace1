"""Two Django models, and a series of migrations with every kind of operation."""

from django.contrib.postgres.indexes import BrinIndex, BTreeIndex
from django.contrib.postgres.operations import AddIndexConcurrently, RemoveIndexConcurrently
from django.db import migrations, models


def title(length=9, **options):
    return migrations.AlterField("Book", "title", models.CharField(max_length=length, **options))


def author(**options):
    return models.ForeignKey("library.Author", models.CASCADE, **options)


def change_some_rows(apps, editor):
    books = apps.get_model("library", "Book").objects.using(editor.connection.alias)
    books.filter(id__lt=20).update(stock=None)


MODELS = [
    migrations.CreateModel("Author", [("id", models.AutoField(primary_key=True))]),
    migrations.CreateModel(
        "Book",
        [
            ("id", models.AutoField(primary_key=True)),
            ("title", models.CharField(max_length=9)),
            ("pages", models.PositiveIntegerField()),
        ],
    ),
]
# The arguments of `fill`.
BOOKS = "library_book (id, title, pages)", "n, n, n"
DOUBLED = models.GeneratedField(
    expression=models.F("pages") * 2, output_field=models.IntegerField(), db_persist=True
)
FIELDS = [
    migrations.AddField("Book", "note", models.TextField(null=True)),
    migrations.AddField("Book", "stock", models.IntegerField(null=True, default=3)),
    migrations.RunPython(change_some_rows),
    migrations.AlterField("Book", "stock", models.IntegerField(default=0)),
    migrations.AlterField("Book", "stock", models.BigIntegerField(null=True, db_default=5)),
    migrations.RenameField("Book", "stock", "copies"),
    migrations.RunSQL("UPDATE library_book SET note = 'old', copies = NULL WHERE id < 9"),
    migrations.RemoveField("Book", "note"),
    migrations.AddField("Book", "note", models.BooleanField(default=False)),
    migrations.AlterField("Book", "copies", models.CharField(max_length=5, null=True)),
    migrations.AddField("Book", "extra", models.JSONField(default=dict)),
    migrations.AddField("Book", "doubled", DOUBLED),
    *(migrations.RemoveField("Book", name) for name in ("doubled", "extra", "note")),
    migrations.AlterField("Book", "id", models.BigAutoField(primary_key=True)),
    title(20, db_comment="on the cover"),
]
INDEXES = [
    title(db_index=True),
    title(unique=True),
    title(),
    migrations.AlterField("Book", "pages", models.PositiveIntegerField(db_index=True)),
    migrations.AddIndex("Book", models.Index(fields=["pages"], name="by_pages")),
    migrations.AddIndex("Book", BrinIndex(fields=["pages"], name="pages_brin")),
    migrations.AddIndex(
        "Book", models.Index(fields=["title"], condition=models.Q(pages=1), name="thin")
    ),
    AddIndexConcurrently("Book", BTreeIndex(fields=["pages"], name="pages_btree")),
    migrations.AlterField("Book", "pages", models.IntegerField()),
    migrations.RemoveIndex("Book", "by_pages"),
    RemoveIndexConcurrently("Book", "pages_btree"),
    migrations.AlterUniqueTogether("Book", {("title", "pages")}),
    migrations.AlterIndexTogether("Book", {("title", "pages"), ("pages", "title")}),
    migrations.RenameIndex("Book", "named", old_fields=("pages", "title")),
    migrations.AlterUniqueTogether("Book", set()),
    migrations.AlterIndexTogether("Book", set()),
]
CONSTRAINTS = [
    migrations.AddConstraint(
        "Book", models.CheckConstraint(condition=models.Q(pages__gt=0), name="has_pages")
    ),
    migrations.AddConstraint("Book", models.UniqueConstraint(fields=["pages"], name="one_size")),
    *(migrations.RemoveConstraint("Book", name) for name in ("has_pages", "one_size")),
]
RELATIONS = [
    migrations.AddField("Book", "author", author(default=1)),
    migrations.AlterField("Book", "author", author(null=True, db_index=False)),
    migrations.AlterField("Author", "id", models.BigAutoField(primary_key=True)),
    migrations.RenameField("Book", "author", "writer"),
    migrations.AlterOrderWithRespectTo("Book", "writer"),
    migrations.AlterOrderWithRespectTo("Book", None),
    migrations.AddField("Book", "fans", models.ManyToManyField("library.Author", related_name="+")),
    migrations.RenameModel("Author", "Writer"),
    migrations.RenameModel("Book", "Volume"),
    migrations.AlterModelTable("Volume", "library_volumes"),
    migrations.AlterModelTableComment("Volume", "for loan"),
    *(migrations.RemoveField("Volume", name) for name in ("fans", "writer")),
]
CHANGES = FIELDS + INDEXES + CONSTRAINTS + RELATIONS
