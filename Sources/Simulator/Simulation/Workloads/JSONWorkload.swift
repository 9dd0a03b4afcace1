/// The patches, comparisons of members and inserts of a world with `--json`.
///
/// Their keys lie among those of `VersionedClients`, so scans and range deletes meet them.
internal import Base

enum JSONWorkload {
    private static let objects = ["v/0/j", "v/2/j", "v/4/j"].map { Key(utf8: $0) }
    private static let prefixes = ["i/", "v/3/"].map { Key(utf8: $0) }
    /// Separates a prefix, which has the records of its inserts, from their keys.
    static let border = Key(utf8: "i/0")

    /// - Parameter number: makes its values and its `Idempotency-Key` unique.
    static func request(_ number: Int, from generator: inout SeededGenerator) -> VersionedRequest {
        var count = 0
        func operation() -> VersionedRequest.Operation {
            count += 1
            return switch generator.pick(0...4) {
            case 0: .get(generator.pick(objects))
            case 1, 2: patch(from: &generator)
            default: .insert(prefix: generator.pick(prefixes), Bytes("i\(number).\(count)".utf8))
            }
        }
        var request = VersionedRequest(then: [operation()])
        if generator.chance(1, in: 2) {
            request.comparisons = (0..<generator.pick(0...2)).map { _ in
                .init(generator.pick(objects), .member(atLeast: Int64(generator.pick(-2...4))))
            }
            for _ in 0..<generator.pick(0...3) { request.then.append(operation()) }
            for _ in 0..<generator.pick(0...2) { request.otherwise.append(operation()) }
        }
        if request.isWrite, generator.chance(1, in: 2) { request.name = "j\(number)" }
        return request
    }

    static func patch(from generator: inout SeededGenerator) -> VersionedRequest.Operation {
        .patch(
            generator.pick(objects), Int64(generator.pick(-3...5)),
            seconds: generator.chance(1, in: 2) ? 1 : nil)
    }
}
