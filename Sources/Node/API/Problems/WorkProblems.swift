/// The problems of requests that would write too much, or that have waited too long.
internal import Base
internal import Transactions

extension Problem {
    /// The first bytes of a key that a message shows.
    static let keyBytesShown = 200

    static let rangeTooLarge = Problem(
        .requestTooLarge,
        "The ranges to delete hold more than \(Limits.keysPerRangeDelete) keys together, or "
            + "\(Limits.keyBytesPerRangeDelete) bytes of them; expired ones may count. Or the "
            + "ranges of a transaction cross more than \(Limits.bordersPerCommit) borders of "
            + "regions. Nothing was written: one request does all or nothing. Send the ranges in "
            + "parts: a part can end at the last key of a scan with keys_only.",
        limit: Limits.keysPerRangeDelete)

    /// The start of a key as the path of a URL has it, so a slash stays a slash.
    static func shown(_ key: Key, upTo byteCount: Int = keyBytesShown) -> String {
        let pieces = key.bytes.prefix(byteCount)
            .split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            .map { String(decoding: PercentCoding.encode(Bytes($0)), as: UTF8.self) }
        return pieces.joined(separator: "/") + (key.bytes.count > byteCount ? "…" : "")
    }

    static func timeout(atKey key: Key) -> Problem {
        Problem(
            .deadlineExceeded,
            "An open transaction has kept the key \"\(shown(key))\" until the request's timeout. "
                + "Nothing was written. GET /v1/locks shows it. Repeat the request, or give it "
                + "a longer Request-Timeout.")
    }

    static func timeout(at lock: LockID) -> Problem {
        let key = shown(lock.anchor)
        return Problem(
            .deadlineExceeded,
            "The request waited until its timeout for the lock that begins at the key \"\(key)\", "
                + "of the transaction with the start version \(lock.start.rawValue). Nothing was "
                + "written. GET /v1/locks shows the lock. Repeat the request, or give it a longer "
                + "Request-Timeout.")
    }

    /// `martlet region split` recognises it by its detail, and waits.
    package static let splitContinues = Problem(
        .outcomeUnknown,
        "The region builds its indexes for the new border, and then splits by itself. "
            + "Repeat the request until it succeeds, or check GET /v1/regions.")
}
