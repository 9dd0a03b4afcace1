-- A check that is NOT VALID holds for written rows, and spares the others until it is validated.
CREATE TABLE items (id int PRIMARY KEY, price int, note text, CHECK (id > 0) NOT VALID);
INSERT INTO items VALUES (1, -1), (2, 5);
ALTER TABLE items ADD CONSTRAINT "is ""priced""" CHECK (price > 0) NOT VALID,
    ADD CHECK (note IS NOT NULL) NOT VALID;
PREPARE listed AS SELECT conname, convalidated, pg_get_constraintdef(oid) FROM pg_constraint
    WHERE conrelid = 'items'::regclass AND contype = 'c' ORDER BY 1;
EXECUTE listed;
INSERT INTO items VALUES (3, 0, '');
UPDATE items SET note = '' WHERE id = 1;
INSERT INTO items VALUES (1, 1, '') ON CONFLICT (id) DO UPDATE SET note = '';
SET constraint_exclusion = on;
SELECT id FROM items WHERE price < 0;

-- Other changes of the table pass these rows.
ALTER TABLE items ALTER price SET NOT NULL;
ALTER TABLE items ADD CHECK (price < 100);
ALTER TABLE items ALTER price TYPE bigint;
ALTER TABLE items ALTER price TYPE numeric USING price * 2;
ALTER TABLE items ADD twice int GENERATED ALWAYS AS (id * 2) STORED;
ALTER TABLE items RENAME CONSTRAINT items_note_check TO noted;
EXECUTE listed;

ALTER TABLE items VALIDATE CONSTRAINT noted;
ALTER TABLE items VALIDATE CONSTRAINT missing;
ALTER TABLE items VALIDATE CONSTRAINT items_id_check;
BEGIN;
DELETE FROM items WHERE id = 1;
ALTER TABLE items VALIDATE CONSTRAINT "is ""priced""";
EXECUTE listed;
ROLLBACK;
ALTER TABLE items ADD CONSTRAINT small CHECK (id < 2) NOT VALID, VALIDATE CONSTRAINT small;
ALTER TABLE items ADD CONSTRAINT small CHECK (id < 3) NOT VALID, VALIDATE CONSTRAINT small;
UPDATE items SET price = 1, note = '' WHERE id = 1;
ALTER TABLE items VALIDATE CONSTRAINT "is ""priced""";
EXECUTE listed;
SELECT * FROM items ORDER BY id;
