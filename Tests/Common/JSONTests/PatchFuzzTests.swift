// Seeded values, patches and paths with random damage. Nothing may trap, and every result is JSON.
import Base
import JSONBytes
import JSONPatches
import JSONSamples
import Testing

extension RandomJSON {
    fileprivate mutating func pointer() -> String {
        (0..<below(3)).map { _ in "/" + one(of: ["a", "a", "ab", "", "0", "1", "-", "~1"]) }
            .joined()
    }

    fileprivate mutating func step() -> String {
        let names = "add remove replace move copy test increment min max append"
        let name = one(of: names.split(separator: " ").map(String.init))
        let paths = #""path":"\#(pointer())","from":"\#(pointer())""#
        return #"{"op":"\#(name)",\#(space() + paths),"value":\#(value(depth: 2))}"#
    }

    fileprivate mutating func rarelyDamaged(_ text: String) -> Bytes {
        below(4) == 0 ? damaged(text) : Bytes(text.utf8)
    }
}

struct PatchFuzzTests {
    private static func compact(_ text: Bytes) -> Bytes? { text.withUnsafeBytes(CompactJSON.text) }

    @Test func compactsWhatTheGrammarAccepts() throws {
        var random = RandomJSON(generator: SeededGenerator(seed: 1))
        for _ in 0..<3_000 {
            let written = random.space() + random.value(depth: 0) + random.space()
            let text = random.damaged(written)
            let compact = Self.compact(text)
            try #require((compact != nil) == Grammar.isValue(text), "\(text)")
            text.withUnsafeBytes { text in
                _ = CompactJSON.withEmbeddable(text) { #expect(Bytes($0) == compact) }
            }
            guard let compact else { continue }
            #expect(Grammar.isValue(compact) && compact.allSatisfy { $0 >= 0x20 })
            #expect(compact.filter { $0 > 0x20 } == text.filter { $0 > 0x20 })
        }
    }

    @Test(arguments: [Patch.Kind.merge, .steps])
    func everyResultIsCompactJSON(kind: Patch.Kind) throws {
        var random = RandomJSON(generator: SeededGenerator(seed: kind.rawValue))
        var counts = (applied: 0, refused: 0, failed: 0)
        for _ in 0..<4_000 {
            let object = random.object(depth: 1)
            let steps = (0...random.below(2)).map { _ in random.step() }.joined(separator: ",")
            let written = kind == .merge ? random.object(depth: 1) : "[\(steps)]"
            let (value, text) = (random.rarelyDamaged(object), random.rarelyDamaged(written))
            var work = PatchWork()
            do {
                let patch = try Patch(kind, text)
                let result = try patch.applied(to: value, work: &work) { _ in true }
                try #require([value, text, result].allSatisfy(Grammar.isValue), "\(value) \(text)")
                #expect(try Self.compact(result) == result && Patch(kind, patch.text) == patch)
                if kind == .merge {
                    #expect(try patch.applied(to: result, work: &work) { _ in true } == result)
                }
                counts.applied += 1
            } catch is PatchMistake {
                counts.refused += 1
            } catch let failure as PatchFailure {
                #expect((failure.reason == .notJSON) != Grammar.isValue(value))
                counts.failed += 1
            }
        }
        #expect(min(counts.applied, counts.refused, counts.failed) > 200)
    }

    @Test func comparisonsAreSymmetric() throws {
        var random = RandomJSON(generator: SeededGenerator(seed: 2))
        for _ in 0..<500 {
            let (left, right) = (random.value(depth: 1), random.value(depth: 1))
            let (forth, back) = (try holding(left, "", right), try holding(right, "", left))
            #expect(
                forth.prefix(2) == back.prefix(2) && forth.contains("lt") == back.contains("gt"))
        }
    }

    @Test func shortNumbersCompareLikeDoubles() throws {
        var random = RandomJSON(generator: SeededGenerator(seed: 3))
        let parts = [
            ["", "-"], ["0", "1", "10", "101"], ["", ".0", ".1", ".010"],
            ["", "e1", "E-1", "e+02"],
        ]
        for _ in 0..<500 {
            let texts = (0..<2).map { _ in parts.map { random.one(of: $0) }.joined() }
            let numbers = texts.compactMap { Double($0) }
            let order =
                numbers[0] == numbers[1] ? "eq" : numbers[0] < numbers[1] ? "ne lt" : "ne gt"
            #expect(try holding(texts[0], "", texts[1]).hasPrefix(order), "\(texts)")
        }
    }
}
