/// The problems of a caller that has stored too much itself, whatever the usage of a quota is.
internal import Base
internal import Commands

extension Problem {
    init(_ shortage: AllowanceShortage) {
        let fact =
            "This write needs \(shortage.needed) bytes of its caller's allowance on this node "
            + "(write_bytes_per_day: \(shortage.bytesPerDay)), so nothing was written. "
        let advice =
            shortage.waitSeconds.map {
                "It would fit in \($0) seconds. Repeat it then, or write less."
            } ?? "It will never fit. Write less at once, or ask an admin to raise the limit."
        self.init(.quotaExceeded, fact + advice)
    }

    static func outcomesExceeded(_ name: String) -> Problem {
        Problem(
            .quotaExceeded,
            "This caller has recorded too many outcomes under the quota \(name), so nothing was "
                + "written. Its share is renewed within six hours. Wait, send the request without "
                + "an Idempotency-Key, or ask an admin to raise the quota.")
    }
}
