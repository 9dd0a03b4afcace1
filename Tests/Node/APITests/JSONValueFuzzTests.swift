// Bodies with `value_json`, and Range fields, in which a few bytes are changed.
import API
import Base
import Commands
import Testing
import Transactions

@Suite struct JSONValueFuzzTests {
    private func changed(_ text: String, _ generator: inout SeededGenerator) -> Bytes {
        let signs = Bytes(#"{}[],:"\ -09eu"#.utf8) + [0, 0x0A, 0xFF]
        var bytes = Bytes(text.utf8)
        for _ in 0...Int.random(in: 0...2, using: &generator) {
            let index = Int.random(in: bytes.indices, using: &generator)
            let sign = signs[Int.random(in: signs.indices, using: &generator)]
            switch Int.random(in: 0...2, using: &generator) {
            case 0: bytes[index] = sign
            case 1: bytes.remove(at: index)
            default: bytes.insert(sign, at: index)
            }
        }
        return bytes
    }

    /// Cutting the fields out neither hides a mistake from simdjson nor adds one.
    @Test func aBodyIsMalformedExactlyIfSimdjsonSaysSo() {
        var generator = SeededGenerator(seed: 1)
        let legal = #"""
            {"compare":[{"key":"value_json","path":"/a","op":"eq","value_json":"\\\"}"}],"then":[
            {"op":"patch","value_json": [{"op":"add","path":"/a","value":{"value_json":[]}}] ,
            "key":"\"value_json\":"},{"op":"insert","prefix":"p/","value_json":-1}]}
            """#
        var successes = 0
        for round in 0..<3_000 {
            var body = changed(legal, &generator)
            if round % 10 == 0 { body = Bytes(body.prefix(round / 10)) }
            var request = Request(method: .post, target: Bytes("/v1/txn".utf8), body: body)
            request.headers.append(.contentType, Bytes("application/json".utf8))
            let isJSON = (try? JSONValue.read(body) { _ in true }) ?? false
            let shown = Comment(rawValue: String(decoding: body, as: UTF8.self))
            switch Router().route(request, generatedID: []).result {
            case .success:
                successes += 1
                #expect(isJSON, shown)
            case .failure(let problem):
                #expect(problem.code.status == 400, shown)
                #expect((problem.code == .malformedJSON) != isJSON, shown)
            }
        }
        #expect(successes > 100)
    }

    @Test(arguments: [0, 1, 20]) func aPartIsTheOneThatItsResponseNames(count: UInt8) throws {
        var generator = SeededGenerator(seed: 2)
        let node = RawNode()
        _ = try node.answer(
            Request(method: .put, target: Bytes("/v1/kv/k".utf8), body: Bytes(0..<count)))
        for round in 0..<200 {
            var request = Request(method: .get, target: Bytes("/v1/kv/k?type=bytes".utf8))
            let range = ["00-12", "-007", "3-9223372036854775807"][round % 3]
            request.headers.append(.range, Bytes("bytes=".utf8) + changed(range, &generator))
            let response = try node.answer(request)
            let named = response[.contentRange].map { String(decoding: $0, as: UTF8.self) }
            if response.status == 206, let first = response.body.first,
                let last = response.body.last
            {
                #expect(named == "bytes \(first)-\(last)/\(count)")
            } else if response.status == 416 {
                #expect(named == "bytes */\(count)")
            } else {
                #expect(response.status == 200 && response.body == Bytes(0..<count) && named == nil)
            }
        }
    }
}
