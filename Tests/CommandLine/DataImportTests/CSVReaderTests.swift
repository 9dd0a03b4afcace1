// Tables as spreadsheets save them, whole and in pieces of every size.
import Base
import DataImport
import Testing

@Suite struct CSVReaderTests {
    private struct Outcome: Equatable {
        var entries: [ImportEntry] = []
        var warnings: [CSVReader.Warning.Kind] = []

        var pairs: [String] {
            entries.map { String(decoding: $0.key + [0x3D] + $0.value, as: UTF8.self) }
        }
    }

    private func read(
        _ start: some Sequence<UInt8>, then pieces: [Bytes] = [], keyColumn: String? = nil
    ) throws(CSVMistake) -> Outcome {
        let layout = CSVLayout(keys: keyColumn.map { RowKeys(columns: [$0]) })
        var reader = try CSVReader(start: Bytes(start), layout: layout)
        var outcome = Outcome()
        while let entry = try reader.next() { outcome.entries.append(entry) }
        for piece in pieces {
            reader.append(piece)
            while let entry = try reader.next() { outcome.entries.append(entry) }
        }
        if let entry = try reader.last() { outcome.entries.append(entry) }
        outcome.warnings = reader.warnings.map(\.kind)
        return outcome
    }

    @Test(arguments: [
        "key,value\na,\"1,5\"\nb,ü\n", "key,value\r\na,\"1,5\"\r\nb,ü",
        "key,value\ra,\"1,5\"\rb,ü\r",
        "key;value\na;1,5\nb;ü\n", "key\tvalue\na\t1,5\nb\tü\n", "key|value\na|1,5\nb|ü\n",
        "\u{FEFF}\"key\",\"value\"\n\"a\",\"1,5\"\n\"b\",\"ü\"\n", "Value ;KEY \n1,5;a\nü;b\n",
        "sep=:\nkey:value\na:1,5\nb:ü\n", "\"sep=;\"\r\nkey;value\na;1,5\nb;ü\n",
        "key, value\na, \"1,5\"\nb, ü\n", "\n\nkey;value;\na;1,5;\n\n  \n;;\nb;ü;\n;;\n\n",
        ",key,value\n0,a,\"1,5\"\n1,b,ü\n", "key_base64;value\nYQ==;1,5\nYg==;ü\n",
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

    @Test func rowsBecomeObjects() throws {
        let text = "Id\n\n;ID;Name;Price;\n0;007;\"A \"\"B\"\"\";1,50;\n;8;;;\n"
        let outcome = try read(text.utf8, keyColumn: "id")
        #expect(
            outcome.pairs == [
                #"007={"column_1":"0","ID":"007","Name":"A \"B\"","Price":"1,50"}"#,
                #"8={"ID":"8","Name":"","Price":""}"#,
            ])
        #expect(outcome.warnings == [.title])
        #expect(try read("id\n1\n".utf8, keyColumn: "id").pairs == [#"1={"id":"1"}"#])
    }

    @Test func expiriesHaveColumns() throws {
        let text = "key,value,ttl_seconds,expires_at\na,1,60.0,\nb,1,,2026-12-24 18:00Z\nc,1,,\nd,1"
        let time = WallTime(milliseconds: 1_798_135_200_000)
        #expect(
            try read(text.utf8).entries.map(\.expiry) == [.seconds(60), .at(time), .never, .never])
    }

    @Test(arguments: [
        ("Prices, \"net\"\nby:,ada\n\nkey,value\na,1\n", "a=1", CSVReader.Warning.Kind.title),
        ("key,ttl,value\na,60,1\n", "a=1", .columns), ("key,value\na, 1\n", "a= 1", .spaces),
        ("key,value\na,1\n\u{FEFF}key,value\n", "a=1", .header),
        ("key\tvalue\na\t\"x\nb\ty\"\n", "a=x\nb\ty", .quotedRows),
        ("key\tvalue\na\t\"x\nb\ty\n", "b=y", .bareQuotes),
        ("key\tvalue\na\t\"x\" y\n", "a=\"x\" y", .bareQuotes),
        ("key,value\na,1\nTotal,1\n", "Total=1", .total),
    ]) func surprisesAreWarnings(_ text: String, _ last: String, _ kind: CSVReader.Warning.Kind)
        throws
    {
        let outcome = try read(text.utf8)
        #expect(outcome.pairs.last == last && outcome.warnings == [kind])
    }

    @Test func numberedRowsWithoutValuesAreReported() throws {
        let layout = CSVLayout(keys: RowKeys(columns: []))
        var reader = try CSVReader(start: Bytes("a,b\n\n,\n1,2\n".utf8), layout: layout)
        #expect(try reader.next()?.line == 4)
        #expect(reader.warnings.map(\.kind) == [.empty] && reader.warnings[0].count == 1)
    }

    @Test func theSampleMisleadsNoAdvice() throws {
        func sample(_ text: String) throws -> CSVSample {
            try #require(CSVReader.sample(Bytes(text.utf8), layout: CSVLayout()))
        }
        #expect(try sample("a,b\n1,2\n").isOrdinary && sample("email\nada@a.org\n").isOrdinary)
        for text in ["a,b\n", "Dear Ada,\nthank you.\nYours\n", "one\ntwo\n"] {
            #expect(try !sample(text).isOrdinary, "\(text)")
        }
        let rows = String(repeating: "a\tb\n", count: 200)
        #expect(try !sample(rows).hasQuotedRows)
        #expect(try sample(rows + "c\t\"d\ne\tf\"\n").hasQuotedRows)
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
        let warnings = try CSVReader(start: Bytes(text.utf8), layout: layout).warnings
        #expect(warnings.map(\.kind) == (verdict == true ? [] : [.doubtfulHeader]))
    }

    @Test func lastColumnsNeedNoName() throws {
        let outcome = try read("a,column_4,,\n1,x,y,z\n2,x, ,\n3,x".utf8, keyColumn: "a")
        #expect(
            outcome.pairs == [
                #"1={"a":"1","column_4":"x","column_3":"y","column_4_4":"z"}"#,
                #"2={"a":"2","column_4":"x"}"#, #"3={"a":"3","column_4":"x"}"#,
            ])
        let shifted = #expect(throws: CSVMistake.self) {
            try read("a,b,\n1,Lovelace, Ada,\n".utf8, keyColumn: "a")
        }
        #expect(shifted?.fact.contains("more cells than the header's 3") == true)
    }

    @Test func encodings() throws {
        let header = Bytes("key,value\n".utf8)
        let western: Bytes = [0x61, 0x2C, 0xFC, 0x20, 0x80, 0x20, 0x9F, 0x0A]
        let outcome = try read(header + western)
        #expect(outcome.pairs == ["a=ü € Ÿ"] && outcome.warnings == [.encoding])
        let named = try read([0x4E, 0xBA, 0x0A, 0x31], keyColumn: "Nº")
        #expect(named.pairs == [#"1={"Nº":"1"}"#])
        let cyrillic: Bytes = [0x61, 0x2C, 0xCF, 0xF0, 0xE8, 0xE2, 0xE5, 0xF2]
        let other = #expect(throws: CSVMistake.self) { try read(header + cyrillic) }
        #expect(other?.remedy == .convertEncoding(from: "WINDOWS-1251"))
        let french = Bytes("a,Fran".utf8) + [0x8D] + Bytes("ois".utf8)
        let latin = #expect(throws: CSVMistake.self) { try read(header + french) }
        #expect(latin?.remedy == .convertEncoding(from: "MACINTOSH"))
        let utf8 = Bytes("b,ü\n".utf8)
        for mixed in [western + utf8, utf8 + western] {
            #expect(#expect(throws: CSVMistake.self) { try read(header + mixed) }?.line == 3)
        }
    }

    @Test(arguments: [
        ("key,value\na,Lovelace, Ada\n", 2, "more cells"), ("key,value,\na,1,5\n", 2, "no name"),
        ("key,value\na,1\n2 rows\n", 3, "only 1 of"), ("key,value\n,1\n", 2, "\"key\" is empty"),
        ("key,value\na,\"1\nb,2\n", 2, "not closed"), ("key,value\na,\"\\\"x\"\n", 2, "follows"),
        ("key\tvalue\na\t1\nb\t\"cut o", 3, "not closed"),
        ("key,value,Value\n", 1, "2 columns"), ("key,value_base64\na,!\n", 2, "not base64"),
        ("key,value,ttl_seconds\na,1,0\n", 2, "from 1 to"),
        ("key,value,expires_at\na,1,2026-12-24 18:00\n", 2, "no time zone"),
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
        #expect(outcome.pairs == [#"1={"a":"1","b":"2","b_3_3":"3","b_3":"4"}"#])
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
