// The lines, pages and cursors of a streamed scan, without a gateway.
import API
import Base
import Commands
import Testing
import Transactions

@Suite struct ScanStreamTests {
    private static let version = Timestamp(rawValue: 77)

    private func route(_ query: String) -> Result<API.Operation, Problem> {
        let request = Request(method: .get, target: Bytes("/v1/scan?\(query)".utf8))
        return Router().route(request, generatedID: []).result
    }

    private func request(_ query: String) throws -> CommandRequest {
        var found: CommandRequest?
        if case .commands(let request) = try route(query).get() { found = request }
        return try #require(found)
    }

    private func scan(_ query: String = "", partBytes: Int = 1 << 20) throws -> ScanStream {
        let request = try request("stream=true" + query)
        return try #require(ScanStream(request, timeout: .seconds(1), partBytes: partBytes))
    }

    /// A name that ends in a slash is a common prefix.
    private func page(_ names: [String], value: Bytes = [0x76], rest: KeyRange? = nil) -> Outcome {
        var page = VersionedPage()
        for name in names where name.hasSuffix("/") { page.append(commonPrefix: Key(utf8: name)) }
        for name in names where !name.hasSuffix("/") {
            Bytes(name.utf8).withUnsafeBytes { key in
                value.withUnsafeBytes { value in
                    page.append(
                        key: key, value: value, version: Timestamp(rawValue: 5),
                        expiresAt: value.count > 1 ? WallTime(milliseconds: 1_000) : nil)
                }
            }
        }
        page.rest = rest
        return .transaction(TransactionOutcome(version: Self.version, results: [.page(page)]))
    }

    private func line(_ key: String) -> Bytes {
        Bytes("{\"key\":\"\(key)\",\"value\":\"v\",\"version\":\"5\"}\n".utf8)
    }

    /// The parts up to the first step of another kind.
    private func parts(of scan: inout ScanStream) -> [Bytes] {
        var parts: [Bytes] = []
        for _ in 0..<1_000 {
            guard case .part(let part) = scan.next() else { break }
            parts.append(part)
        }
        return parts
    }

    private func cursor(in step: ScanStream.Step) throws -> ScanCursor {
        var line = Bytes()
        if case .interrupted(let last) = step { line = last }
        let text = String(decoding: line, as: UTF8.self)
        let found = try #require(text.wholeMatch(of: /\{"next_cursor":"(.+)"\}\n/))
        return try ScanCursor(text: Bytes(found.1.utf8))
    }

    @Test func laterPagesAreReadAtTheVersionOfTheFirst() throws {
        var scan = try scan()
        let rest = KeyRange(start: Key(utf8: "c"))
        scan.receive(page(["a", "b"], rest: rest))
        #expect(scan.next() == .part(line("a") + line("b")))
        let second = scan.next()
        #expect(second == .read(try pageRequest(rest)))
        // A page that has found only deleted keys.
        scan.receive(page([], rest: KeyRange(start: Key(utf8: "x"))))
        let third = scan.next()
        #expect(third == .read(try pageRequest(KeyRange(start: Key(utf8: "x")))))
        scan.receive(page(["y"]))
        #expect(scan.next() == .part(line("y")))
        #expect(scan.next() == .complete(Bytes("{\"version\":\"77\",\"count\":3}\n".utf8)))
    }

    private func pageRequest(_ range: KeyRange) throws -> CommandRequest {
        var scan = Transaction.Scan(range: range)
        scan.limit = Limits.entriesPerPage
        var request = try request("stream=true")
        let read = Transaction(then: [.scan(scan)], asOf: .version(Self.version), use: .page)
        request.commands = [.transaction(read)]
        return request
    }

    @Test(arguments: ["text", "escapes", "binary", "base64"], 4...9)
    func aLongValueHasTheLineOfAPage(kind: String, partBytes: Int) throws {
        let value: Bytes =
            switch kind {
            case "escapes": Bytes(repeating: 1, count: 40) + Bytes("\"\\\n".utf8)
            case "binary": Bytes(repeating: 0x61, count: 40) + [0xFF]
            default: Bytes("aä€😀b😀😀€€ääz".utf8)
            }
        let encoding = kind == "base64" ? "&encoding=base64" : ""
        var whole = try scan(encoding)
        var cut = try scan(encoding, partBytes: partBytes)
        whole.receive(page(["a", "b"], value: value))
        cut.receive(page(["a", "b"], value: value))
        let (lines, pieces) = (parts(of: &whole), parts(of: &cut))
        #expect(lines.count == 1 && pieces.count > 6)
        #expect(Bytes(pieces.joined()) == lines[0])
    }

    @Test(arguments: [false, true])
    func aCursorContinuesAfterEveryLine(reverse: Bool) throws {
        let sorted = ["a", "b/", "c/", "d", "e", "f/"]
        let names = reverse ? Array(sorted.reversed()) : sorted
        for written in names.indices {
            var scan = try scan("&delimiter=/&reverse=\(reverse)", partBytes: 4)
            scan.receive(page(names))
            for name in names[..<written] {
                let prefix = Bytes("{\"common_prefix\":{\"prefix\":\"\(name)\"}}\n".utf8)
                #expect(scan.next() == .part(name.hasSuffix("/") ? prefix : line(name)))
            }
            scan.interrupt()
            let cursor = try cursor(in: scan.next())
            let keys = names.map { Key(utf8: $0.hasSuffix("/") ? $0 + "file" : $0) }
            #expect(keys.filter { cursor.rest.contains($0) } == Array(keys[written...]))
            #expect(cursor.version == Self.version && cursor.isReverse == reverse)
        }
    }

    @Test func anInterruptedScanCompletesItsLine() throws {
        var scan = try scan(partBytes: 4)
        scan.receive(page(["a", "b"], value: Bytes(repeating: 0x61, count: 8)))
        _ = scan.next()
        scan.interrupt()
        #expect(scan.isWithinLine)
        #expect(parts(of: &scan).last?.last == UInt8(ascii: "\n"))
        #expect(try cursor(in: scan.next()).rest == KeyRange(start: Key(utf8: "b")))
    }

    @Test func aStreamTakesNoLimit() throws {
        #expect(try !request("stream=false&limit=5").isStreamed)
        guard case .failure(let problem) = route("stream=true&limit=5") else {
            Issue.record("the request was accepted")
            return
        }
        #expect(problem.code == .invalidArgument && problem.errors.map(\.pointer) == ["limit"])
    }
}
