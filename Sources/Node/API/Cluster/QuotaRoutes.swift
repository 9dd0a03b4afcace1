/// `/v1/quotas`: limits for the space that a prefix takes.
internal import Base
internal import JSONBytes
internal import Placement
internal import Replication

extension Router {
    static func quotaChange(
        _ request: Request, _ tail: ArraySlice<UInt8>
    ) throws(Problem) -> QuotaRequest {
        let name = try tokenName(tail)
        guard request.method == .put else { return .remove(name) }
        return try readBody(request, allowed: FieldNames(.space, .prefix, .prefixBase64, .bytes)) {
            (_, fields) throws(Problem) in
            // A quota in the wrong space would silently limit nothing.
            guard fields.names.contains(.space) else {
                throw fields.mistake(.invalidArgument, .space, "Must be raw or kv.")
            }
            guard let prefix = try fields.bytes(.prefix), prefix.count <= Limits.quotaPrefixBytes
            else {
                throw fields.mistake(
                    .invalidArgument, fields.given(.prefix),
                    "Must have at most \(Limits.quotaPrefixBytes) bytes, as in \"shop/\". \"\" "
                        + "stands for all keys.")
            }
            try fields.refuseVariable(
                in: prefix, advice: "To limit each user, give the token write_bytes_per_day.")
            guard let bytes = try fields.integer(.bytes, in: Limits.quotaBytes) else {
                throw fields.mistake(.invalidArgument, .bytes, "Give the limit, as in 1000000.")
            }
            return .set(Quota(name, space: try space(fields), prefix: Key(prefix), bytes: bytes))
        }
    }
}

extension JSONWriter {
    mutating func write(quotas: [Quota]) {
        beginObject()
        name("quotas")
        beginArray()
        for quota in quotas {
            beginObject()
            member("name", quota.name)
            member("space", quota.space.rawValue)
            write(literalPrefix: quota.prefix)
            member("bytes", quota.bytes)
            member("used_bytes", quota.usedBytes)
            if let time = quota.measuredAt { member("measured_at", time.rfc3339) }
            member("exceeded", quota.isExceeded)
            endObject()
        }
        endArray()
        endObject()
    }
}

extension Problem {
    static func quotaExceeded(_ name: String) -> Problem {
        Problem(
            .quotaExceeded,
            "The quota \(name) is exceeded, so nothing was written. Reads and deletes work. Delete "
                + "keys, or ask an admin to raise the quota. A key that is deleted from /v1/kv "
                + "counts until it has left the history (history_seconds, by default ten minutes), "
                + "and every deleted key for up to three more minutes.")
    }
}
