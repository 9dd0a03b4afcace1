/// Optimistic transactions as applications use them: `GET /v1/version`, a scan at that version, and
/// `POST /v1/commit` with writes that depend on the scan.
///
/// The invariants of the workloads are independent of the model in `OptimisticCommits`.
internal import Base

enum OptimisticWorkload: CaseIterable {
    /// Appends a unique element to two lists, with snapshot isolation. No element may be lost.
    case appendList
    /// Takes one of several seats if all are free, and frees them otherwise. It lists its reads, so
    /// at most one seat may ever be taken.
    case serializableSeats
    /// The same with snapshot isolation, which must allow write skew.
    case snapshotSeats

    private var prefix: String {
        switch self {
        case .appendList: "list/"
        case .serializableSeats: "seat/"
        case .snapshotSeats: "skew/"
        }
    }

    private var keys: [Key] { (0..<3).map { Key(utf8: "\(prefix)\($0)") } }
    private var range: KeyRange { KeyRange(prefix: Key(utf8: prefix)) }
    private static let separator = UInt8(ascii: ",")

    func read(at version: UInt64) -> VersionedRequest {
        VersionedRequest(
            then: [.scan(range, reverse: false, limit: keys.count + 1)], version: version)
    }

    /// - Parameter value: is used by no other request.
    func commit(
        _ value: Bytes, after entries: [VersionedEntry], at version: UInt64,
        _ generator: inout SeededGenerator
    ) -> VersionedRequest {
        let chosen = keys.shuffled(using: &generator)
        var request = VersionedRequest(then: [])
        request.readSet = VersionedRequest.ReadSet(version: version)
        if self == .appendList {
            request.then = chosen.prefix(2).map { key in
                let list = entries.first { $0.key == key }?.value ?? []
                return .put(key, list + value + [Self.separator], seconds: nil)
            }
        } else if entries.isEmpty {
            request.then = [.put(chosen[0], value, seconds: nil)]
        } else {
            request.then = entries.map { .delete($0.key) }
        }
        guard self == .serializableSeats else { return request }
        if generator.chance(1, in: 2) {
            request.readSet?.keys = keys
        } else {
            request.readSet?.ranges = [range]
        }
        return request
    }

    static func violations(in replay: VersionReplay) -> [Violation] {
        var messages: [String] = []
        for key in appendList.keys {
            let lists = (replay.writes[key] ?? []).map {
                ($0.value ?? []).split(separator: separator)
            }
            for (before, after) in zip([[]] + lists, lists)
            where !after.dropLast().elementsEqual(before) {
                messages.append("an append to \(key.shown) has lost or changed earlier elements")
            }
        }
        let seats = serializableSeats.keys
        for version in seats.flatMap({ replay.writes[$0] ?? [] }).map(\.version)
        where seats.count(where: { replay.entry($0, at: version) != nil }) > 1 {
            messages.append("write skew: several seats are taken at version \(version)")
        }
        return messages.map { Violation(checker: .isolation, message: $0) }
    }
}
