-- The parents of a statement are locked together, which changes no result.
CREATE TABLE kinds (id int PRIMARY KEY, code text UNIQUE);
CREATE TABLE parts (
    id int PRIMARY KEY,
    whole int REFERENCES parts ON UPDATE CASCADE,
    kind int REFERENCES kinds DEFERRABLE,
    code text REFERENCES kinds (code) ON UPDATE CASCADE
);
INSERT INTO kinds SELECT n, 'k' || n FROM generate_series(1, 9) n;

-- A parent may be the row itself, a later row, or a row of another part of the statement.
INSERT INTO parts VALUES (1, 1, 1, 'k2'), (2, 3, 2, 'k3'), (3, 1, 3, 'k1'), (4, NULL, 3, NULL);
INSERT INTO parts VALUES (5, 1), (6, 2), (7, 99);
WITH added AS (INSERT INTO kinds VALUES (10))
INSERT INTO parts VALUES (5, 1, 1), (6, 2, 10), (7, 3, 2);
WITH removed AS (DELETE FROM kinds WHERE id = 9)
INSERT INTO parts VALUES (8, 1, 1), (9, 2, 9), (10, 3, 2);
WITH moved AS (UPDATE parts SET kind = id + 1)
INSERT INTO parts VALUES (8, 1, 1), (9, 2, 4), (10, 3, 2);

-- A duplicate is reported before the missing parent of an earlier row.
INSERT INTO parts VALUES (11, 1), (12, 99), (13, 2), (1, 3);
INSERT INTO parts VALUES (11, 1), (1, 99), (12, 2), (13, 3) ON CONFLICT DO NOTHING;
INSERT INTO parts VALUES (14, 1), (1, 4), (2, 99)
ON CONFLICT (id) DO UPDATE SET whole = excluded.whole;
UPDATE parts SET id = id + 100, code = 'k' || id % 4 + 1;
UPDATE kinds SET code = upper(code);

BEGIN;
SAVEPOINT s;
UPDATE parts SET kind = id - 100;
ROLLBACK TO s;
SET CONSTRAINTS ALL DEFERRED;
UPDATE parts SET kind = id - 100, whole = id;
INSERT INTO kinds VALUES (11), (12), (13);
COMMIT;

-- A trigger for the statement runs after the checks, so its parent comes too late.
CREATE FUNCTION add_kind() RETURNS trigger LANGUAGE plpgsql
AS 'BEGIN INSERT INTO kinds VALUES (99); RETURN NULL; END';
CREATE TRIGGER add_kind AFTER INSERT ON parts EXECUTE FUNCTION add_kind();
INSERT INTO parts (id, kind) VALUES (1, 1), (2, 2), (3, 99);
COPY parts (id, kind) FROM PROGRAM 'seq 4 | sed p | paste - -';
DROP FUNCTION add_kind CASCADE;
SELECT * FROM parts ORDER BY id;
