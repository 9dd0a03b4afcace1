// The scanner must agree with a second parser, and no type may trap on any value.
import Base
import JSONBytes
import JSONSamples
import QueryEngine
import Testing

struct ScannerFuzzTests {
    @Test(arguments: 0..<4 as Range<UInt64>)
    func acceptsWhatTheGrammarAccepts(seed: UInt64) throws {
        var random = RandomJSON(generator: SeededGenerator(seed: seed))
        let unused = try query("absent:json")
        var validCount = 0
        for _ in 0..<2_000 {
            let text = random.space() + random.object(depth: 0) + random.space()
            let value = random.damaged(text)
            let isValid = Grammar.isObject(value)
            try #require((step(unused, over: [value]).failure == nil) == isValid, "\(value)")
            validCount += isValid ? 1 : 0
        }
        #expect((500...1_500).contains(validCount))
    }

    @Test(arguments: [
        "int64", "decimal(38,20)", "decimal", "float64", "text", "bool", "date", "timestamp",
        "bytes",
        "json",
    ])
    func whatATypeWritesItReadsUnchanged(type: String) throws {
        var random = RandomJSON(generator: SeededGenerator(seed: UInt64(type.count)))
        let (lenient, strict) = (
            try query("a:\(type)", isInvalidNull: true), try query("a:\(type)")
        )
        let samples = [#""2026-02-28""#, #""2026-02-28T23:59:59.123+01:00""#, #""AAA=""#]
        let values = (0..<600).map { _ in
            let member = random.below(4) == 0 ? random.one(of: samples) : random.value(depth: 1)
            let text = random.object(depth: 2, with: ["\"a\":\(member)"])
            return random.damaged(text)
        }
        let page = step(lenient, over: values).page
        let lines = page.bytes.split(separator: 0x0A).map { Bytes($0) }
        #expect(lines.count == values.count && lines.allSatisfy(Grammar.isObject))
        #expect(Set(lines).count > 1)
        #expect(step(strict, over: lines).page == page)
        #expect(step(lenient, over: values, as: .arrow).page.rowCount == values.count)
    }

    @Test func nestingIsLimited() throws {
        func nested(_ depth: Int) -> Bytes {
            let (open, close) = (UInt8(ascii: "["), UInt8(ascii: "]"))
            let arrays =
                Bytes(repeating: open, count: depth) + Bytes(repeating: close, count: depth)
            return Bytes(#"{"b":"#.utf8) + arrays + [UInt8(ascii: "}")]
        }
        let any = try query("a:json")
        #expect(step(any, over: [nested(Limits.rowDepth - 1)]).failure == nil)
        #expect(step(any, over: [nested(Limits.rowDepth)]).failure != nil)
        #expect(step(any, over: [nested(1 << 20)]).failure != nil)
    }
}
