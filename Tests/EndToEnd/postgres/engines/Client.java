// What an application does through JDBC. It prints what it reads, for test_jdbc.py.

import java.math.BigDecimal;
import java.sql.*;
import java.time.OffsetDateTime;

public class Client {
    public static void main(String[] arguments) throws Exception {
        try (Connection connection = DriverManager.getConnection(arguments[0]);
                Statement statement = connection.createStatement()) {
            statement.execute("CREATE TABLE items (id bigserial PRIMARY KEY, name text UNIQUE, "
                    + "price numeric(8,2), added timestamptz, data bytea)");
            connection.setAutoCommit(false);
            insert(connection);
            Savepoint savepoint = connection.setSavepoint();
            try {
                statement.execute("INSERT INTO items (name) VALUES ('item 3')");
            } catch (SQLException duplicate) {
                System.out.println(duplicate.getSQLState());
                connection.rollback(savepoint);
            }
            connection.commit();

            // After five executions the driver prepares a statement on the server, and after five
            // more the server plans it without its values.
            connection.setTransactionIsolation(Connection.TRANSACTION_SERIALIZABLE);
            for (int round = 0; round < 15; round++) {
                try (PreparedStatement update = connection.prepareStatement(
                        "UPDATE items SET price = price + ? WHERE name = ?")) {
                    update.setBigDecimal(1, new BigDecimal("0.01"));
                    update.setString(2, "item " + round);
                    System.out.println(update.executeUpdate());
                }
                print(connection, "SELECT sum(price) FROM items WHERE price > ?", round);
                print(connection, "SELECT name FROM items WHERE id = ?", round);
                connection.commit();
                if (round == 12) statement.execute("CREATE INDEX ON items (price)");
            }
            print(connection, "SELECT concat_ws(' ', id, price, extract(epoch FROM added), data) "
                    + "FROM items WHERE id > ? ORDER BY id", 0);
        }
    }

    static void insert(Connection connection) throws SQLException {
        try (PreparedStatement insert = connection.prepareStatement(
                "INSERT INTO items (name, price, added, data) VALUES (?, ?, ?, ?)",
                Statement.RETURN_GENERATED_KEYS)) {
            for (int number = 0; number < 40; number++) {
                insert.setString(1, "item " + number);
                insert.setBigDecimal(2, BigDecimal.valueOf(number * 50, 2));
                insert.setObject(3, OffsetDateTime.parse("2026-01-02T03:04:05.12+02:00"));
                insert.setBytes(4, new byte[] {0, (byte) number, -1});
                insert.addBatch();
            }
            insert.executeBatch();
            ResultSet keys = insert.getGeneratedKeys();
            while (keys.next()) System.out.println(keys.getLong("id"));
        }
    }

    // A fetch size makes the driver read through a cursor.
    static void print(Connection connection, String query, long value) throws SQLException {
        try (PreparedStatement select = connection.prepareStatement(query)) {
            select.setLong(1, value);
            select.setFetchSize(7);
            ResultSet rows = select.executeQuery();
            while (rows.next()) System.out.println(rows.getString(1));
        }
    }
}
