-- The statements with which extension 1.5 has made indexes in the first format of entries.
CREATE TABLE goods (id integer PRIMARY KEY, price numeric UNIQUE, weight real, ratio float8,
    team integer, badge text, UNIQUE (team, badge));
CREATE INDEX goods_weight ON goods (weight DESC, id);
CREATE INDEX goods_ratio ON goods (ratio) WHERE team > 0;
CREATE UNIQUE INDEX goods_lower ON goods (team, lower(badge));
CREATE UNIQUE INDEX goods_pair ON goods (ratio, id) NULLS NOT DISTINCT;
INSERT INTO goods SELECT n, nullif(n - 20, 7) * 2.50, nullif(n % 9 - 4, 3) / 4.0, 10 ^ (n * 5 - 99),
    nullif(n / 4, 5), 'B' || nullif(n % 4, 0) FROM generate_series(1, 40) n;
INSERT INTO goods (id, price, weight, ratio) VALUES (41, 'NaN', 'NaN', 'NaN'),
    (42, 'Infinity', 'Infinity', '-0'), (43, '-Infinity', '-0', '-Infinity'),
    (44, NULL, NULL, NULL);

-- A number as a row key, and a foreign key to a number in an index.
CREATE TABLE offers (rate numeric PRIMARY KEY, price numeric REFERENCES goods (price));
CREATE INDEX offers_price ON offers (price);
INSERT INTO offers SELECT n * 1.5, n * 5 FROM generate_series(-5, 10) n;
