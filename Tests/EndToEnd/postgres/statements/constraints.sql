-- Primary keys and unique constraints are known to the parser and to the catalog.
CREATE TABLE authors (id int PRIMARY KEY, name varchar(5) UNIQUE, born int, CHECK (born > 0));
CREATE TABLE books (author int, title text, pages int, CONSTRAINT one UNIQUE (author, title));
INSERT INTO authors VALUES (1, 'Ada', 1815), (2, 'Alan', 1912);
INSERT INTO books VALUES (1, 'Notes', 60), (1, 'Letters', 400);
SELECT a.id, a.name, count(b.title) FROM authors a LEFT JOIN books b ON b.author = a.id
    GROUP BY a.id ORDER BY a.id;
SELECT id, name, count(*) FROM authors GROUP BY id, name ORDER BY id;
SELECT name, born FROM authors GROUP BY name;

INSERT INTO books VALUES (1, 'Notes', 65) ON CONFLICT ON CONSTRAINT one
    DO UPDATE SET pages = excluded.pages RETURNING *;
INSERT INTO authors VALUES (1, 'Grace', 1906) ON CONFLICT ON CONSTRAINT authors_pkey DO NOTHING;
INSERT INTO authors VALUES (3, 'Ada', 1906) ON CONFLICT ON CONSTRAINT authors_pkey DO NOTHING;
INSERT INTO authors VALUES (3, 'Ada', 1906) ON CONFLICT ON CONSTRAINT missing DO NOTHING;

PREPARE listed AS
    SELECT conname, contype, pg_get_constraintdef(oid), pg_get_constraintdef(oid, true)
    FROM pg_constraint WHERE connamespace = current_schema::regnamespace ORDER BY 1;
EXECUTE listed;
ALTER TABLE authors ALTER id TYPE bigint, ALTER name TYPE varchar(9);
ALTER TABLE authors ALTER name TYPE varchar(9);
ALTER TABLE books RENAME title TO "Title";
ALTER TABLE books ADD CONSTRAINT one CHECK (pages > 0);
EXECUTE listed;
BEGIN;
ALTER TABLE books DROP CONSTRAINT one;
ALTER TABLE authors DROP name;
EXECUTE listed;
ROLLBACK;
ALTER TABLE books ADD PRIMARY KEY (pages);
CREATE VIEW titles AS SELECT pages, "Title" FROM books GROUP BY pages;
ALTER TABLE books DROP CONSTRAINT books_pkey;
DROP VIEW titles;
EXECUTE listed;
