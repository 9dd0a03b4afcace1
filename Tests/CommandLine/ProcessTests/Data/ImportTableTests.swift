// `martlet raw import` with CSV files, damaged gzip files and expiry times.
import Foundation
import ProcessSupport
import Testing

@Suite struct ImportTableTests {
    @Test func tablesAreImportedIntoBothSpaces() throws {
        try withNode { _, url, folder in
            // Excel's "Unicode text" is UTF-16 with tabs.
            let text = try #require(
                "\u{FEFF}key\tvalue\r\na\tü\r\n".data(using: .utf16LittleEndian))
            try text.write(to: folder.appending(path: "unicode.txt"))
            let outcome = try runScript(
                #"""
                martlet raw import unicode.txt --encoding UTF-16; martlet raw get a; echo
                printf 'Staff\r\nID;Name\r\n007;J\366rg\r\n' | gzip > staff.gz
                martlet kv import staff.gz --key-column id --prefix staff/ \
                    --encoding CP1252 --no-types
                martlet kv get staff/007; echo
                # The last of equal keys wins, also beyond the first piece of the input.
                { echo key,value; seq -f 'k,%0300.0f' 1500; echo k,last; } > equal
                martlet raw import equal --keep-last
                martlet raw get k
                """#, url, in: folder)
            #expect(
                outcome.text == """
                    1 entry imported
                    ü
                    1 entry imported
                    {"ID":"007","Name":"Jörg"}
                    1501 entries imported; 1 key stored
                    last
                    """)
            let codes = outcome.messages.matches(of: /warning\[(\w+)\]/).map { String($0.1) }
            #expect(codes == ["title_skipped"])
        }
    }

    @Test(arguments: [
        ("id,name\n1,Ada\n", "a pipe has no name", "--prefix rows/"),
        ("PK\u{3}\u{4}\u{14}\0[Content_Types].xml", "line 1 is not text", "save a workbook as CSV"),
    ]) func otherInputIsNamed(_ input: String, _ fact: String, _ advice: String) throws {
        let outcome = try Program("raw", "import", "--url", "http://127.0.0.1:1")
            .reading(Data(input.utf8)).run()
        #expect(outcome.status == 65)
        #expect(outcome.messages.contains(fact), "\(outcome.messages)")
        #expect(outcome.messages.contains(advice), "\(outcome.messages)")
    }

    /// The lines are valid, and only the checksum at the end shows the damage.
    @Test func aDamagedGzipFileImportsNothing() throws {
        try withNode { _, url, folder in
            let outcome = try runScript(
                #"""
                seq -f '{"key":"k%.0f","value":"1"}' 9000 | gzip > good
                { head -c -8 good; printf 1234; tail -c 4 good; } > bad
                martlet raw import bad || echo $?
                martlet raw import < bad || echo $?
                martlet raw count
                cat bad | martlet raw import || echo $?
                # A pipe that exceeds the memory for its start is imported while it is read.
                value() { head -c 30000 /dev/urandom | base64 -w 0; }
                for n in $(seq 100); do echo "{\"key\":\"r$n\",\"value\":\"$(value)\"}"; done |
                    gzip | head -c -4 | martlet raw import || echo $?
                martlet raw import < good
                """#, url, in: folder)
            #expect(outcome.text == "65\n65\n0\n65\n65\n9000 entries imported\n")
            let errors = outcome.messages.split(separator: "\n").filter { $0.hasPrefix("error") }
            #expect(errors.map { $0.contains("may be wrong") } == [false, false, false, true])
        }
    }

    /// The first attempt fails after more than a second, which must not be added to the expiry.
    @Test func aDelayDoesNotMoveAnExpiry() throws {
        try withFailpointNode { node, _ in
            let expiry = Date(timeIntervalSince1970: 4_000_000_000)
            let line = #"{"key":"a","value":"1","expires_at":"\#(expiry.formatted(.iso8601))"}"#
            try node.set("shard.write", "5*return(overloaded)")
            let outcome = try Program("kv", "import", "--url", node.url, "--timeout", "60s")
                .reading(Data(line.utf8)).run(within: .seconds(60))
            #expect(outcome.text == "1 entry imported\n", "\(outcome.messages)")
            let stored = try #require(
                try node.ask("GET", "/v1/entry?key=a")?.member("expires_at") as? String)
            let style = Date.ISO8601FormatStyle(includingFractionalSeconds: true)
            // The five pauses last 2.5 seconds, and the time to live is rounded up by less than 1.
            #expect(
                (0..<2.5).contains(try style.parse(stored).timeIntervalSince(expiry)), "\(stored)")
        }
    }
}
