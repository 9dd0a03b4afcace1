/// Reads a response of `GET /v1/backup/changes`, which an archive stores as it is.
package import Base
package import Transactions

package struct ChangeSegment: Sendable {
    /// No commit up to its version is missing.
    package let cursor: ArchiveCursor
    /// Whether later commits had already happened.
    package let hasMore: Bool

    /// - Parameter visit: gets each change, in the order of the versions.
    /// - Throws: a problem whose detail is the rest of a sentence about the segment.
    package init(_ body: Bytes, visit: ((Change) -> Void)? = nil) throws(Problem) {
        var (cursor, hasMore, hasCommits) = (nil as ArchiveCursor?, false, false)
        var last = Timestamp.zero
        do throws(Problem) {
            try JSONValue.read(body) { (root) throws(Problem) in
                try root.forEachMember { (name, value) throws(Problem) in
                    if name.equals("cursor") {
                        cursor = ArchiveCursor(text: try value.backupText(name))
                    } else if name.equals("more") {
                        hasMore = value.boolean == true
                    } else if name.equals("commits"), value.kind == .array {
                        hasCommits = true
                        guard let visit else { return }
                        try value.forEachElement { (commit) throws(Problem) in
                            last = try Self.read(commit, after: last, visit)
                        }
                    }
                }
            }
        } catch {
            throw error.code == .backupInvalid ? error : .cause("is not JSON")
        }
        guard let cursor, hasCommits, last <= cursor.version else {
            throw .cause("lacks its commits or their cursor")
        }
        (self.cursor, self.hasMore) = (cursor, hasMore)
    }

    /// - Returns: the version of the commit.
    private static func read(
        _ commit: JSONValue, after last: Timestamp, _ visit: (Change) -> Void
    ) throws(Problem) -> Timestamp {
        var (version, changes) = (Timestamp.zero, nil as JSONValue?)
        try commit.forEachMember { (name, value) throws(Problem) in
            if name.equals("version") { version = try value.backupVersion(name) }
            if name.equals("changes"), value.kind == .array { changes = value }
        }
        guard version > last, let changes else { throw .cause("has a commit that is out of order") }
        try changes.forEachElement { (each) throws(Problem) in visit(try change(each, at: version))
        }
        return version
    }

    // Hot path: once per change.
    private static func change(_ json: JSONValue, at version: Timestamp) throws(Problem) -> Change {
        var (kind, key, value) = (nil as Change.Kind?, Bytes(), nil as Bytes?)
        var expiresAt: WallTime?
        try json.forEachMember { (name, member) throws(Problem) in
            guard let text = member.text else { return }
            if name.equals("kind") {
                kind =
                    text.equals("put")
                    ? .put : text.equals("delete") ? .delete : text.equals("expire") ? .expire : nil
            } else if name.equals("key") {
                key = Bytes(text)
            } else if name.equals("value") {
                value = Bytes(text)
            } else if name.equals("key_base64") {
                key = try member.backupBase64(name)
            } else if name.equals("value_base64") {
                value = try member.backupBase64(name)
            } else if name.equals("expires_at") {
                expiresAt = try member.backupTime(name)
            }
        }
        guard let kind, (kind == .put) == (value != nil), (1...Limits.keyBytes).contains(key.count),
            value?.count ?? 0 <= Limits.valueBytes
        else { throw .cause("has a change without a legal kind, key or value") }
        var change = Change(kind, at: ChangePosition(version, Key(key)))
        (change.value, change.expiresAt) = (value ?? [], expiresAt)
        return change
    }
}
