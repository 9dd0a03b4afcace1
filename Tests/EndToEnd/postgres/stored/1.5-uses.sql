-- Uses of the tables that extension 1.5 has stored.
SELECT id FROM parts ORDER BY stock DESC NULLS LAST, id LIMIT 9;
SELECT id FROM parts WHERE stock IS NULL ORDER BY 1;
SELECT id FROM parts WHERE stock < 0 ORDER BY 1;
SELECT label FROM parts WHERE name LIKE 'part 1%' ORDER BY 1;
SELECT id FROM parts WHERE tags = '{t1}' AND lead_time > '30 hours' OR facts = '{"n":2}' ORDER BY 1;
SELECT part, count(*) FROM moves GROUP BY 1 ORDER BY 1;
-- PostgreSQL 18 also lists NOT NULL, under names that the server of the backup did not have.
SELECT conname, contype, convalidated FROM pg_constraint
    WHERE connamespace = current_schema()::regnamespace AND contype <> 'n' ORDER BY 1;
SELECT indexname FROM pg_indexes WHERE schemaname = current_schema() ORDER BY 1;
SELECT sequencename, increment_by FROM pg_sequences WHERE schemaname = current_schema() ORDER BY 1;

-- The constraints refuse these statements.
INSERT INTO parts (id, name, stock) VALUES (0, 'new', -1);
UPDATE parts SET price = 0 WHERE id = 3;
ALTER TABLE parts VALIDATE CONSTRAINT in_stock;
INSERT INTO parts (id, name) VALUES (0, 'part 5');
INSERT INTO moves VALUES (9, 1);
INSERT INTO moves VALUES (0, 1, '');
DELETE FROM parts WHERE id = 5;

-- No sequence repeats a number.
BEGIN; INSERT INTO parts (name) VALUES ('next') RETURNING id > 40; ROLLBACK;
SELECT n > 100, (n - 100) % 10 FROM nextval('receipts') n;

-- Writes maintain the stored indexes.
INSERT INTO parts (id, name, stock) VALUES (-1, 'turn 1', 1);
INSERT INTO parts (id, name) VALUES (0, 'part 3') ON CONFLICT (name) DO UPDATE SET stock = 11;
UPDATE parts SET stock = 9, name = name || '+' WHERE id = 7 * 1;
DELETE FROM moves WHERE id = 1;
INSERT INTO moves (id, part) VALUES (-1, -1);
