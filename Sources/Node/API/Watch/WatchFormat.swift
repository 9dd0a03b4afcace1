/// Writes the events of a watch, and the response of `GET /v1/changes`.
///
/// An event is one line of JSON. As a server-sent event it has its name in front, and an id if a
/// client may resume at its version. JSON escapes line ends, so no key or value can end an event.
package import Base
internal import JSONBytes
package import Transactions

package struct WatchFormat: Hashable, Sendable {
    package var form: WatchRequest.Form
    package var detail = ChangeDetail()
    package var encoding = ValueEncoding.text
    /// Set for an archive, whose response has a cursor.
    package var history: ClusterHistory?

    /// The bytes around the JSON of a server-sent event, at most.
    private static let frameBytes = 64
    /// An hour, in milliseconds.
    private static let longRetry = Bytes("retry: 3600000\n".utf8)

    package init(_ form: WatchRequest.Form) { self.form = form }

    /// How long the response waits for a commit; nil for a stream.
    package var wait: Duration? { if case .answer(let wait, _) = form { wait } else { nil } }

    /// Equal for all requests that get the same bytes for the same changes.
    package var withoutWait: WatchFormat {
        guard case .answer(_, let pretty) = form else { return self }
        var format = self
        format.form = .answer(wait: .zero, isPretty: pretty)
        return format
    }

    // MARK: Streams

    package func head(requestID: Bytes) -> Response {
        var head = Response(status: 200, contentType: form == .lines ? .ndjson : .events)
        head.requestID = requestID
        head.isStorable = false
        head.vary(on: .accept)
        return head
    }

    package func progress(at version: Timestamp) -> Bytes {
        var part = Bytes()
        append("progress", at: version, hasID: true, to: &part) { _ in }
        return part
    }

    package func snapshot(_ page: VersionedPage, at version: Timestamp) -> Bytes {
        var answer = AnswerFormat(.versioned(.entry))
        answer.encoding = encoding
        let writer = VersionedWriter(answer: answer, version: version)
        var part = Bytes()
        append("snapshot", at: version, hasID: false, to: &part) { json in
            json.name("entries")
            json.beginArray()
            page.forEachEntry { writer.writeEntry($0, keysOnly: !detail.hasValues, to: &json) }
            json.endArray()
        }
        return part
    }

    /// One event for each version among the changes, which are in order.
    package func commits(_ changes: [Change]) -> Bytes {
        var part = Bytes()
        Self.forEachCommit(in: changes) { version, commit in
            append("commit", at: version, hasID: true, to: &part) { write(commit, to: &$0) }
        }
        return part
    }

    /// - Parameter version: where the client may resume; nil if it has to begin again.
    package func problem(_ problem: Problem, at version: Timestamp?, requestID: Bytes) -> Bytes {
        // A browser reconnects by itself, and would meet the same commit every few seconds.
        var part = form == .events && problem.code == .answerTooLarge ? Self.longRetry : []
        append("problem", at: version, hasID: false, to: &part) { json in
            json.name("problem")
            problem.write(to: &json, requestID: requestID)
        }
        return part
    }

    private func append(
        _ name: String, at version: Timestamp?, hasID: Bool, to part: inout Bytes,
        _ writeMembers: (inout JSONWriter) -> Void
    ) {
        let digits = version.map { String($0.rawValue) }
        var json = JSONWriter()
        json.beginObject()
        json.member("event", name)
        if let digits { json.member("version", digits) }
        writeMembers(&json)
        json.endObject()
        json.endLine()
        guard form == .events else {
            if part.isEmpty { part = json.bytes } else { part += json.bytes }
            return
        }
        if part.isEmpty { part.reserveCapacity(json.bytes.count + Self.frameBytes) }
        part += "event: ".utf8
        part += name.utf8
        if hasID, let digits {
            part += "\nid: ".utf8
            part += digits.utf8
        }
        part += "\ndata: ".utf8
        part += json.bytes
        part.append(UInt8(ascii: "\n"))
    }

    // MARK: One response

    /// - Parameters:
    ///   - version: no change up to it is missing.
    ///   - byteLimit: the commits after this many bytes are left to the next request.
    package func answer(
        _ changes: [Change], through version: Timestamp, byteLimit: Int, requestID: Bytes
    ) -> Response {
        let isPretty = if case .answer(_, true) = form { true } else { false }
        return .json(pretty: isPretty, requestID: requestID) { json in
            var (through, byteCount) = (version, 0)
            json.beginObject()
            json.name("commits")
            json.beginArray()
            Self.forEachCommit(in: changes) { version, commit in
                guard byteCount < byteLimit else {
                    return through = min(through, version.predecessor)
                }
                byteCount += commit.reduce(0) { $0 + $1.byteCount }
                json.beginObject()
                json.member("version", quoted: version.rawValue)
                write(commit, to: &json)
                json.endObject()
            }
            json.endArray()
            json.member("version", String(through.rawValue))
            history?.write(through: through, to: &json)
            json.endObject()
        }
    }

    // MARK: Changes

    private static func forEachCommit(
        in changes: [Change], _ body: (Timestamp, ArraySlice<Change>) -> Void
    ) {
        var rest = changes[...]
        while let version = rest.first?.position.version {
            let commit = rest.prefix { $0.position.version == version }
            body(version, commit)
            rest = rest.dropFirst(commit.count)
        }
    }

    private func write(_ commit: ArraySlice<Change>, to json: inout JSONWriter) {
        json.name("changes")
        json.beginArray()
        for change in commit {
            json.beginObject()
            json.member("kind", change.kind.name)
            json.twin(
                "key", "key_base64", change.position.key.bytes, alwaysBase64: encoding == .base64)
            if change.kind == .put { write(change.value, until: change.expiresAt, to: &json) }
            if detail.hasPrevious, let previous = change.previous {
                json.name("previous")
                json.beginObject()
                write(previous.value, until: previous.expiresAt, to: &json)
                json.member("version", quoted: previous.version.rawValue)
                json.endObject()
            }
            json.endObject()
        }
        json.endArray()
    }

    private func write(_ value: Bytes, until expiresAt: WallTime?, to json: inout JSONWriter) {
        if detail.hasValues {
            json.member(value: value, as: encoding)
        }
        if let expiresAt { json.member("expires_at", expiresAt.rfc3339) }
    }
}

extension Change.Kind {
    fileprivate var name: String {
        switch self {
        case .put: "put"
        case .delete: "delete"
        case .expire: "expire"
        }
    }
}
