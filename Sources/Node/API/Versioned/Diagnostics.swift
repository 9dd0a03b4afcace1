/// `GET /v1/locks` and `GET /v1/debug/versions`: the stored locks and versions, for operators.
///
/// Both are transactions that name no key to read, so the leader answers them without waiting for
/// a lock. They contain the sizes of values instead of the values, which keeps responses small.
package import Base
internal import Commands
internal import JSONBytes
internal import Transactions

extension Limits {
    /// Maximum number of locks or versions in a response. A lock names two keys, so even the
    /// longest keys fit into the bytes of a page.
    package static let inspectedRecords = 500
    /// The number without `limit`: more than the locks of the largest transaction.
    static let inspectedRecordsDefault = 100
}

extension Router {
    /// - Parameter key: the key whose versions and locks are listed; nil for all locks.
    func inspection(of key: Key?, _ fields: Fields) throws(Problem) -> CommandRequest {
        let limit = try fields.integer(.limit, in: 1...UInt64(Limits.inspectedRecords))
        let inspection = Inspection(
            key: key, limit: limit.map { Int($0) } ?? Limits.inspectedRecordsDefault)
        return CommandRequest(
            commands: [.transaction(Transaction(then: [.inspect(inspection)]))],
            answer: AnswerFormat(.versioned(.inspection)))
    }
}

extension VersionedWriter {
    func write(_ report: InspectionReport, of inspection: Inspection, to json: inout JSONWriter) {
        if let key = inspection.key {
            json.twin("key", "key_base64", key.bytes, alwaysBase64: answer.forcesBase64)
            json.name("versions")
            json.beginArray()
            for stored in report.versions { write(stored, to: &json) }
            json.endArray()
            json.member("pending_write", report.hasIntent)
        }
        json.name("locks")
        json.beginArray()
        for lock in report.locks { write(lock, to: &json) }
        json.endArray()
        if inspection.key == nil {
            json.name("open_transactions")
            json.beginArray()
            for holder in report.holders {
                json.write(holder, at: version.wall, forcesBase64: answer.forcesBase64)
            }
            json.endArray()
        }
        json.member("truncated", report.isTruncated)
    }

    private func write(_ stored: InspectionReport.Version, to json: inout JSONWriter) {
        json.beginObject()
        json.member("version", quoted: stored.version.rawValue)
        json.member("time", stored.version.wall.rfc3339)
        json.member("change", stored.change.name)
        if stored.change == .put { json.member("value_bytes", stored.valueBytes) }
        if let expiresAt = stored.expiresAt { json.member("expires_at", expiresAt.rfc3339) }
        json.endObject()
    }

    private func write(_ lock: InspectionReport.Lock, to json: inout JSONWriter) {
        let isBase64 = answer.forcesBase64
        let start = lock.id.start.wall.milliseconds
        json.beginObject()
        json.member("start_version", String(lock.id.start.rawValue))
        // The report is read after its version was issued, so a lock may be younger than that.
        json.member("age_seconds", (max(version.wall.milliseconds, start) - start) / 1_000)
        json.twin("primary_key", "primary_key_base64", lock.primary.bytes, alwaysBase64: isBase64)
        json.member("part", lock.id.part)
        json.twin("first_key", "first_key_base64", lock.id.anchor.bytes, alwaysBase64: isBase64)
        json.member("key_count", lock.keyCount)
        json.member("range_count", lock.rangeCount)
        json.member("write_count", lock.writeCount)
        json.endObject()
    }
}
