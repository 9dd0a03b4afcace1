-- Reads and writes with the stored indexes, and again after REINDEX has converted them.
CREATE TEMP VIEW results AS SELECT
    ARRAY(SELECT id FROM goods WHERE price IS NOT NULL ORDER BY price DESC LIMIT 5) AS dearest,
    ARRAY(SELECT id FROM goods WHERE price BETWEEN -10 AND 10 ORDER BY price) AS near_zero,
    ARRAY(SELECT id FROM goods WHERE price IN (2.5, 'NaN', -5) ORDER BY id) AS listed,
    ARRAY(SELECT id FROM goods WHERE weight = 0 ORDER BY id) AS weightless,
    ARRAY(SELECT id FROM goods ORDER BY weight DESC, id LIMIT 9) AS heaviest,
    ARRAY(SELECT id FROM goods WHERE team > 0 AND ratio > 1e50 ORDER BY ratio, id) AS great,
    ARRAY(SELECT id FROM goods WHERE team = 2 ORDER BY id) AS members,
    ARRAY(SELECT id FROM goods WHERE team IS NULL AND lower(badge) IS NULL ORDER BY id) AS others,
    ARRAY(SELECT rate FROM offers WHERE rate > -4 ORDER BY rate LIMIT 9) AS rates;
TABLE results;
INSERT INTO goods (id, price) VALUES (50, 5.000);
INSERT INTO goods VALUES (50, 0.5, 0, 1e60, 2, NULL);
INSERT INTO offers VALUES (99, 0.50);
DELETE FROM goods WHERE price = 0.5;
UPDATE goods SET weight = -weight, badge = NULL WHERE id % 3 = 0;
TABLE results;
SELECT * FROM martlet.check('shop.goods');

REINDEX TABLE goods;
REINDEX TABLE offers;
TABLE results;
INSERT INTO goods (id, price) VALUES (51, 5.000);
INSERT INTO goods VALUES (51, 0.75, '-0', 1e61, 2, NULL);
INSERT INTO goods (id, team, badge) VALUES (52, 2, 'b2');
INSERT INTO offers VALUES (100, 0.750);
INSERT INTO offers VALUES (101, 0.8);
DELETE FROM goods WHERE price = 0.5;
DELETE FROM goods WHERE id = 8;
TABLE results;
