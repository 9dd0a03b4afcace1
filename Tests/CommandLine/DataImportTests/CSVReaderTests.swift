// Tables as spreadsheets save them, whole and in pieces of every size.
import Base
import DataImport
import Testing

@Suite struct CSVReaderTests {
    private struct Outcome: Equatable {
        var entries: [ImportEntry] = []
        var warnings: [CSVWarnings.Kind] = []

        var pairs: [String] {
            entries.map { String(decoding: $0.key + [0x3D] + $0.value, as: UTF8.self) }
        }
    }

    private func read(
        _ start: some Sequence<UInt8>, then pieces: [Bytes] = [], keyColumn: String? = nil
    ) throws(CSVMistake) -> Outcome {
        var layout = CSVLayout(keys: keyColumn.map { RowKeys(columns: [$0]) })
        layout.hasQuotes = true
        var reader = try CSVReader(start: Bytes(start), layout: layout)
        var outcome = Outcome()
        for piece in pieces {
            while let entry = try reader.next(isAtEnd: false) { outcome.entries.append(entry) }
            reader.append(piece)
        }
        while let entry = try reader.next(isAtEnd: true) { outcome.entries.append(entry) }
        outcome.warnings = reader.warnings.all.map(\.kind)
        return outcome
    }

    @Test(arguments: [
        "key,value\na,\"1,5\"\nb,ü\n", "key,value\r\na,\"1,5\"\r\nb,ü",
        "key,value\ra,\"1,5\"\rb,ü\r",
        "key;value\na;1,5\nb;ü\n", "key\tvalue\na\t1,5\nb\tü\n", "key|value\na|1,5\nb|ü\n",
        "\u{FEFF}\"key\",\"value\"\n\"a\",\"1,5\"\n\"b\",\"ü\"\n", "Value ;KEY \n1,5;a\nü;b\n",
        "sep=:\nkey:value\na:1,5\nb:ü\n", "\"sep=;\"\r\nkey;value\na;1,5\nb;ü\n",
        "key, value\na, \"1,5\"\nb, ü\n", "\n\nkey;value;\na;1,5;\n\n  \n;;\nb;ü;\n;;\n\n",
        "key_base64;value\nYQ==;1,5\nYg==;ü\n",
    ]) func layouts(_ text: String) throws {
        let outcome = try read(text.utf8)
        #expect(outcome.pairs == ["a=1,5", "b=ü"])
        #expect(outcome.warnings.isEmpty)
    }

    @Test func piecesDoNotMatter() throws {
        let rows = Bytes("a,\"x\r\n\"\"y\"\"\"\r\n\r\nb,5\" ü\rc,\"\"\nd,{\"n\":1}".utf8)
        let whole = try read("key,value\r\n".utf8 + rows)
        #expect(whole.pairs == ["a=x\r\n\"y\"", "b=5\" ü", "c=", "d={\"n\":1}"])
        #expect(whole.entries.map(\.line) == [2, 5, 6, 7])
        for size in 1...rows.count {
            let pieces = stride(from: 0, to: rows.count, by: size).map {
                Bytes(rows[$0...].prefix(size))
            }
            #expect(try read("key,value\r\n".utf8, then: pieces) == whole)
        }
    }

    /// Random cells of special characters, written by the rules of RFC 4180, are read back.
    @Test func quotedCellsSurvive() throws {
        var generator = SeededGenerator(seed: 7)
        let alphabet = Array(",;\t|\"\r\n aü".unicodeScalars)
        for separator in [",", ";", "\t"] {
            let values = (0..<300).map { index in
                (0..<index % 7).compactMap { _ in alphabet.randomElement(using: &generator) }
            }
            let rows = values.enumerated().map { index, value in
                "\(index)\(separator)\"" + value.map { $0 == "\"" ? "\"\"" : "\($0)" }.joined()
                    + "\""
            }
            let text = (["key\(separator)value"] + rows).joined(separator: "\r\n")
            #expect(try read(text.utf8).entries.map(\.value) == values.map { $0.flatMap(\.utf8) })
        }
    }

    private func members(_ text: String, keyColumn: String) throws -> [String] {
        let layout = CSVLayout(keys: RowKeys(columns: [keyColumn]))
        return try CSVReader(start: Bytes(text.utf8), layout: layout).members.map(\.name)
    }

    @Test func aTitleMayBeTheNameOfTheKey() throws {
        let text = "Id\n\n;ID;Name;Price;\n0;007;\"A \"\"B\"\"\";1,50;\n1;8;x;2;\n"
        let outcome = try read(text.utf8, keyColumn: "id")
        #expect(outcome.pairs == ["007=", "8="] && outcome.warnings == [.title])
        #expect(
            try members(text, keyColumn: "id") == ["column_1", "ID", "Name", "Price", "column_5"])
    }

    @Test func expiriesHaveColumns() throws {
        let text = "key,value,ttl_seconds,expires_at\na,1,60.0,\nb,1,,2026-12-24 18:00Z\nc,1,,\nd,1"
        let time = WallTime(milliseconds: 1_798_135_200_000)
        #expect(
            try read(text.utf8).entries.map(\.expiry) == [.seconds(60), .at(time), .never, .never])
    }

    @Test(arguments: [
        ("Prices\nby:,ada\n\nkey,value\na,1\n", CSVWarnings.Kind.title),
        ("key,value\na,1\n\u{FEFF}key,value\n", .header),
    ]) func skippedLinesAreWarnings(_ text: String, _ kind: CSVWarnings.Kind) throws {
        let outcome = try read(text.utf8)
        #expect(outcome.pairs == ["a=1"] && outcome.warnings == [kind])
    }

    @Test func theValuesOfEntriesKeepTheirSpaces() throws {
        #expect(try read("key,value\na, 1 \n".utf8).pairs == ["a= 1 "])
    }

    @Test(
        arguments: [
            ("user,name,city\nada,Ada,Paris", true),
            ("product,in_stock,on_sale\nHat,TRUE,no\nCap,FALSE,yes", true),
            ("state,2018\nOhio,12\nUtah,2000\nIowa,7\nMaine,31", true),
            ("state,party,page\nOhio,R,https://a.org/\nUtah,D,https://b.org/x", true),
            ("animal,sound\nCow,Moo\nCat,Purr\nDog,Bark\nOwl,Hoot", true),
            ("who,1,share,count,mean\nAda,7,0.5,3,1.5\nBob,8,0.25,4,2.5", true),
            ("team,0,1,2\nHawks,0.5,0.6,0.7", true), ("place,1/22/20,1/23/20\nRome,0,3", true),
            ("1,2,3\n4,5,6", false), ("0,5,9\n0.5,0.1,0.2", false),
            ("Paris,city\nKent,county", nil), ("Ohio,2018\nUtah,12", nil),
            ("id,10,20,50\n1,3,4,5\n2,6,7,8", nil), ("city,10,20\ntown,3,4\ncity,6,7", false),
            ("Hat,TRUE\nCap,FALSE", false), ("Ada,1815\nAlan,1912", false),
            ("ada@a.org,Ada\nbob@b.org,Bob", false), ("unknown,1,2.5\n3,4,5.5\n6,7,8.5", false),
        ] as [(String, Bool?)]) func allColumnsDecideOnTheHeader(_ text: String, _ verdict: Bool?)
        throws
    {
        #expect(CSVReader.sample(Bytes(text.utf8), layout: CSVLayout())?.hasHeader == verdict)
        let layout = CSVLayout(keys: RowKeys(columns: []))
        let reader = try? CSVReader(start: Bytes(text.utf8), layout: layout)
        #expect((reader != nil) == (verdict == true))
    }

    @Test func lastColumnsNeedNoName() throws {
        let text = "a,column_4,,\n1,x,y,z\n2,x, ,\n3,x"
        #expect(try read(text.utf8, keyColumn: "a").entries.count == 3)
        #expect(try members(text, keyColumn: "a") == ["a", "column_4", "column_3", "column_4_4"])
        let shifted = #expect(throws: CSVMistake.self) {
            try read("a,b,\n0,Bob,\n1,Lovelace, Ada,\n2,Eve,\n".utf8, keyColumn: "a")
        }
        #expect(shifted?.fact.contains("more cells than the header's 3") == true)
    }

    @Test(arguments: [
        ("key,value\na,Lovelace, Ada\n", 2, "more cells"), ("key,value,\na,1,5\n", 2, "no name"),
        ("key,value\na,1\n2 rows\n", 3, "only 1 of"), ("key,value\n,1\n", 2, "\"key\" is empty"),
        ("key,value\na,\"1\nb,2\n", 2, "not closed"), ("key,value\na,\"\\\"x\"\n", 2, "follows"),
        ("key\tvalue\na\t1\nb\t\"cut o", 3, "not closed"),
        ("key,value,Value\n", 1, "2 columns"), ("key,value_base64\na,!\n", 2, "not base64"),
        ("key,value,ttl_seconds\na,1,0\n", 2, "from 1 to"),
        ("key,value,expires_at\na,1,2026-12-24 18:00\n", 2, "no time zone"),
        (",key,value\n0,a,1\n", 1, "which key each row gets"),
        ("Staff\nid;name\n1;Ada\n", 2, "this line has \"id\", \"name\""),
    ]) func mistakesNameTheirLine(_ text: String, _ line: Int, _ fact: String) {
        let mistake = #expect(throws: CSVMistake.self) { try read(text.utf8) }
        #expect(mistake?.line == line)
        #expect(mistake?.fact.contains(fact) == true, "\(String(describing: mistake))")
    }

    @Test func mistakesOfTheKeyColumn() {
        let typo = #expect(throws: CSVMistake.self) {
            try read("a,email\n".utf8, keyColumn: "emial")
        }
        #expect(typo?.remedy == .nameKeyColumns(["email"]))
    }

    @Test func columnsWithTheSameNameAreAllKept() throws {
        let outcome = try read("a,b,b,b_3\n1,2,3,4".utf8, keyColumn: "a")
        #expect(try members("a,b,b,b_3\n1,2,3,4", keyColumn: "a") == ["a", "b", "b_3_3", "b_3"])
        #expect(outcome.warnings == [.names])
    }

    @Test func aRowHasABoundedNumberOfCells() {
        let endless = Bytes(repeating: 0x2C, count: 70_000)
        let mistake = #expect(throws: CSVMistake.self) {
            try read("key,value\n".utf8, then: [endless])
        }
        #expect(mistake?.fact.contains("too long") == true)
    }
}
