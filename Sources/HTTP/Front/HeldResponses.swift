/// Counts the bytes of responses that wait to be sent. A large body that several responses share
/// counts once.
///
/// Otherwise a hundred readers of one 4 MiB value would count as 400 MiB and be refused.
internal import Base

struct HeldResponses {
    /// Bodies up to this size are always accepted, because the problem that replaces a larger body
    /// needs memory too. The number of exchanges is limited, and each costs as much itself.
    static let tiny = 1 << 10

    private let limit: Int
    private(set) var bytes = 0
    /// The number of responses that share each large body, by the address of its first byte. Arrays
    /// with shared storage have the same address, and no other array can have it while one of them
    /// exists.
    private var holders: [UnsafeRawPointer: Int] = [:]

    init(limit: Int) { self.limit = limit }

    mutating func hold(_ body: Bytes) {
        guard let address = Self.address(body) else {
            bytes += body.count
            return
        }
        let count = holders[address, default: 0]
        holders[address] = count + 1
        if count == 0 { bytes += body.count }
    }

    mutating func release(_ body: Bytes) {
        guard let address = Self.address(body) else {
            bytes -= body.count
            return
        }
        guard let count = holders[address] else { invariant(false, "a body was held"); return }
        holders[address] = count > 1 ? count - 1 : nil
        if count == 1 { bytes -= body.count }
    }

    /// Whether this body may be held: it is tiny, another response already holds it, or it is
    /// within the limit.
    func admits(_ body: Bytes) -> Bool {
        if bytes + body.count <= limit || body.count <= Self.tiny {
            return true
        }
        return Self.address(body).map { holders[$0] != nil } ?? false
    }

    private static func address(_ body: Bytes) -> UnsafeRawPointer? {
        guard body.count >= Limits.sharedAnswerBytes else { return nil }
        return body.withUnsafeBytes { $0.baseAddress }
    }
}
