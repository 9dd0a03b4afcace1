// Descriptions, guards, rows, index entries and counters keep their released keys and values.
import Base
import SQLSession
import Testing

struct TableTests {
    @Test func aNewTableKeepsItsStoredFormat() throws {
        let empty = Step.succeeded(#"{"entries":[]}"#)
        let unrecorded = Step.succeeded(#"{"entries":[]},{"entries":[]}"#)
        let nodes = ScriptedTransport([
            unrecorded, .found(nil), empty, empty, unrecorded, unrecorded, .succeeded(),
        ])
        let transaction = try nodes.begin()
        let change = SchemaChange(in: transaction, at: Stamp())
        var table = try change.create(
            schema: bytes("shop"), name: bytes("users"), catalog: bytes("{\(Users.catalog)}"))
        let indexes: [(String, String, TableDescription.Constraint?)] = [
            ("users_pkey", "id", .primary), ("users_email_key", "email", .unique),
            ("by.day", "born", nil),
        ]
        for (name, column, constraint) in indexes {
            let index = TableDescription.Index(
                name: bytes(name), columns: [bytes(column)], isUnique: constraint != nil,
                constraint: constraint)
            table = try change.add(index, to: table)
        }
        let created =
            Users.description.dropLast().replacing(
                #""segment":"email_key""#, with: #""entries":{"format":2,"segment":"email_key"}"#)
            + #","id":"name1"}"#
        #expect(text(table.text) == created)
        try transaction.commit()

        let commit = try #require(nodes.requests.last)
        let free = ["prefixes", "tables"].map { "key=shop/.\($0)/users exists=false" }
        #expect(commit.list("compare") == free)
        let hash = Fingerprint(of: table.text)
        var expected = ["op=delete_range prefix=shop/users.", "op=delete_range prefix=shop/users/"]
        expected += repeatElement(
            "op=put key=GUARD value=\(hash.high.hex)\(hash.low.hex)", count: 32)
        expected.append("op=put key=shop/.tables/users value=\(created)")
        #expect(commit.list("then") == expected)
        let guards = (0..<32).map { "shop/.guards/users/\($0 / 10)\($0 % 10)" }
        #expect(commit.keys("then").starts(with: guards))
    }

    static let damage: [(String, String)] = [
        (#""format":1"#, #""format":2"#), (#""key":["id"]"#, #""key":["other"]"#),
        (#"["born"]"#, "[]"), (#"["born"]"#, #"["other"]"#), (#""date""#, #""interval""#),
        (#"{"name":"born""#, #"{"name":"email""#), (#""checks":[]"#, #""checks":1"#),
        (#""dropped":[]}"#, #""dropped":[]"#),
    ]

    @Test(arguments: [
        #""nulls_not_distinct":true"#,
        #""expressions":["lower(email)"],"operator_classes":[""],"encodings":["text"]"#,
    ])
    func anIndexThatEarlierExtensionsCannotMaintainNeedsTheFormat4(clauses: String) {
        func load(format: Int) throws -> Table {
            let changed = Users.description.replacing(#""constraint":"unique""#, with: clauses)
                .replacing(#""format":1"#, with: #""format":\#(format)"#)
            return try Table(schema: bytes("shop"), text: bytes(changed))
        }
        #expect(state { try load(format: 3) } == "XX001")
        #expect(state { try load(format: 4) } == nil)
    }

    @Test(arguments: damage)
    func refusesADamagedDescription(old: String, new: String) {
        #expect(state { try Users.table(replacing: old, with: new) } == "XX001")
    }

    @Test func aLayoutNamesTheKeysAndMembers() throws {
        func table(format: Int = 2, member: String = "mail") throws -> Table {
            let layout = """
                "format":\(format),"layout":{"storage":"people","members":{"email":"\(member)"},\
                "initial_values":{"born":"2000-01-02"}}
                """
            return try Users.table(replacing: #""format":1"#, with: layout)
        }
        let key = "shop/people/0000000000000000001"
        let old = StoredRow(key: Key(utf8: key), value: bytes(#"{"id":1,"mail":"a"}"#), version: 7)
        let cells = try table().decode(old, columns: [1, 2])
        #expect(cells == [.integer(1), .bytes(bytes("a")), .integer(1)])
        let transaction = try ScriptedTransport([]).begin()
        try transaction.write([cells[0], cells[1], .null], over: old, in: table())
        #expect(transaction.written.last == key + #"={"id":1,"mail":"a","born":null}"#)
        #expect(state { try table(format: 1) } == "XX001")
        #expect(state { try table(member: "id") } == "XX001")
    }

    @Test func namesCannotReachTheKeysOfAnotherTable() throws {
        let description = Users.description.replacing(#""users""#, with: #""a.b/c""#)
        let table = try Table(schema: bytes("x.y"), text: bytes(description))
        #expect(text(table.descriptionKey.bytes) == "x~2Ey/.tables/a~2Eb~2Fc")
        let counters = ["a_seq", "a"].map { Sequences.key(schema: bytes("s"), name: bytes($0)) }
        #expect(counters == [Key(utf8: "s/.sequences/a"), Key(utf8: "s/.sequences/a.")])
    }

    @Test func anInsertionWritesTheRowAndItsIndexEntries() throws {
        let transaction = try ScriptedTransport([]).begin()
        try transaction.write([.integer(42), .bytes(bytes("ada@example.org")), .integer(59)])
        try transaction.write([.integer(43), .null, .null])
        let expected = [
            "shop/users.by~2Eday/2000-02-29/0000000000000000042=\(Users.key(42))",
            "shop/users.by~2Eday/~/0000000000000000043=\(Users.key(43))",
            "shop/users.email_key/ada@example.org=\(Users.key(42))",
            Users.key(42) + #"={"id":42,"email":"ada@example.org","born":"2000-02-29"}"#,
            Users.key(43) + #"={"id":43}"#,
        ]
        #expect(transaction.written == expected)
    }

    @Test func anUpdateMovesChangedEntriesAndKeepsUnknownMembers() throws {
        let table = try Users.table(replacing: #""dropped":[]"#, with: #""dropped":["old"]"#)
        let transaction = try ScriptedTransport([]).begin()
        let old = Users.row(1, #"{"note":[1.0],"email":"a","old":2,"id":1}"#)
        try transaction.write([.integer(1), .bytes(bytes("b")), .null], over: old, in: table)
        let expected = [
            "shop/users.email_key/a", "shop/users.email_key/b=\(Users.key(1))",
            Users.key(1) + #"={"id":1,"email":"b","note":[1.0]}"#,
        ]
        #expect(transaction.written == expected)
    }

    @Test func aDuplicateNamesItsConstraint() throws {
        // The comparisons are the description, the row key and the entry of the unique index.
        let transaction = try ScriptedTransport([.failed(comparison: 2)]).begin()
        let writer = try transaction.write([.integer(1), .bytes(bytes("a")), .null])
        let stored = failure { try writer.checkUniqueness() }
        #expect(stored?.state == .uniqueViolation)
        #expect(stored?.constraint == bytes("users_email_key"))
        let buffered = failure { try transaction.write([.integer(1), .null, .null]) }
        #expect(buffered?.detail == "Key (id)=(1) already exists.")
    }

    @Test func decodesOnlyRowsThatFitTheTable() throws {
        let table = try Users.table()
        let row = Users.row(1, #"{"born":"2000-01-02","email":5,"x":{},"id":1.0}"#)
        #expect(try table.decode(row, columns: [2]) == [.integer(1), .null, .integer(1)])
        #expect(state { try table.decode(row, columns: [1]) } == "22000")
        for (value, code) in [("[]", "22000"), (#"{"id":2}"#, "22000"), ("{}", "23502")] {
            #expect(state { try table.decode(Users.row(1, value), columns: []) } == code)
        }
    }

    @Test func aSequenceTakesGrowingBlocks() throws {
        // Another server takes the numbers from 4 to 10.
        let nodes = ScriptedTransport(
            [1, 3, 14].map { .succeeded(#"{"value":"\#($0)"},{"found":false}"#) })
        let transaction = try nodes.begin()
        var sequences = Sequences()
        let local = SequenceDefinition(
            schema: bytes("s"), name: bytes("k_seq"), table: [], width: 8, start: 1, increment: 1,
            min: 1, max: 99)
        let numbers = try (0..<7).map { _ in
            try sequences.next(local, epoch: 0, in: transaction, at: Stamp())
        }
        #expect(numbers == [1, 2, 3, 11, 12, 13, 14])
        let expected = [1, 2, 4].map { "op=increment key=s/.sequences/k delta=\($0)" }
        #expect(nodes.requests.map { $0.list("then").first } == expected)
    }

    @Test func aScanMergesEachPageWithEarlierWrites() throws {
        func entries(_ ids: [Int]) -> String {
            let rows = ids.map { #"{"key":"\#(Users.key($0))","value":"stored","version":"7"}"# }
            return #""entries":[\#(rows.joined(separator: ","))]"#
        }
        let nodes = ScriptedTransport([
            .succeeded(#"{\#(entries([2, 4])),"next_cursor":"c"}"#),
            .reply(200, "{\(entries([6, 8]))}"),
        ])
        let transaction = try nodes.begin()
        let writes: [(Int, String?, UInt32)] = [
            (1, "below", 0), (3, "own", 0), (4, "own", 0), (6, nil, 0), (7, "too late", 1),
            (9, "own", 0), (10, "above", 0),
        ]
        for (id, value, command) in writes {
            try transaction.buffer.append(
                .write(Users.row(id).key, value.map(bytes)), at: Stamp(command: command))
        }
        let scan = try RowScan(
            Users.table(), path: 0, in: transaction, view: transaction.view(), before: 1)
        scan.select(where: [
            KeyCondition(0, .above(isInclusive: false), [[.integer(1)]]),
            KeyCondition(0, .below(isInclusive: true), [[.integer(9)]]),
        ])
        var found: [String] = []
        while let row = try scan.next() {
            found.append(text(row.key.bytes.suffix(1)) + " " + text(row.value))
        }
        #expect(found == ["2 stored", "3 own", "4 own", "8 stored", "9 own"])
        #expect(nodes.requests.last?.target.contains("&at=10&") == true)
    }

    @Test func aCursorAfterTheLastKeyOfARangeEndsItsScan() throws {
        let row = #"{"key":"\#(Users.key(2))","value":"stored","version":"7"}"#
        let nodes = ScriptedTransport([.succeeded(#"{"entries":[\#(row)],"next_cursor":"c"}"#)])
        let transaction = try nodes.begin()
        let scan = try RowScan(
            Users.table(), path: 0, in: transaction, view: transaction.view(), before: 0,
            isReverse: true)
        scan.select(where: [KeyCondition(0, .above(isInclusive: true), [[.integer(2)]])])
        #expect(try scan.next()?.key == Users.row(2).key)
        #expect(try scan.next() == nil)
        #expect(nodes.requests.count == 1)
    }
}
