/// What a client does and suggests in its key space, and its hints about the other one.
package import Base
package import HTTPCore
internal import Settings
internal import Terminal

extension NodeClient {
    /// The number of further pages that a search for a key of the other space reads.
    private static let emptyPagesMax = 10

    /// A command for keys of the same space, to be pasted.
    package func keyCommand(
        _ words: String, _ operand: String? = nil, because reason: String? = nil
    ) -> String {
        command(space.group + words, operand, because: reason)
    }

    /// The page of a scan that follows the one with this `next_cursor`.
    package func page(from cursor: String, limit: Int = Limits.entriesPerPageDefault)
        async throws(CommandFailure) -> AnswerObject
    {
        let place = String(decoding: PercentCoding.encode(Bytes(cursor.utf8)), as: UTF8.self)
        let query = ["cursor=\(place)", "limit=\(limit)", embedsValues ? "encoding=json" : ""]
        return try answer(try await call("GET", target("scan", query)).body)
    }

    /// Parses a response with entries. A `value_json` in the result is a string with its text.
    package func answer(_ body: Bytes) throws(CommandFailure) -> AnswerObject {
        let levels = QuotedValues.responseLevels
        return try AnswerObject(
            embedsValues ? QuotedValues.quoted(in: body, levels: levels) : body, of: origin)
    }

    /// Prints the answer of a write: in the versioned space also without `json`, because a later
    /// read or condition needs the version.
    package func printWritten(_ response: ClientResponse, json: Bool) throws(CommandFailure) {
        if json { return emit(response.body) }
        guard space == .versioned else { return }
        printLine(try AnswerObject(response.body, of: origin).text("version") ?? "")
    }

    /// Whether a key that is missing here exists in the other space.
    package func otherSpaceHas(_ key: NamedKey) async -> Bool {
        await isTrueInOtherSpace { (other) throws(CommandFailure) in
            try await other.exchange("HEAD", other.target(ofKey: key.bytes)).status == 200
        }
    }

    /// Warns that a command has left out matching keys, because they are in the other space.
    /// - Parameters:
    ///   - range: the parameters of a scan of the command's keys.
    ///   - effect: what the command has not done with them, as in `exported`.
    package func mentionOtherSpace(_ range: [String], not effect: String, advice: String?) async {
        guard await otherSpaceHasKeys(range) else { return }
        warnOfOtherSpace("has matching keys, which are not \(effect)", advice: advice)
    }

    /// The same for one key.
    package func mentionOtherSpace(_ key: NamedKey, not effect: String) async {
        guard await otherSpaceHas(key) else { return }
        warnOfOtherSpace(
            "has this key, which is not \(effect)",
            advice: command("\(space.other.group)get", key.word))
    }

    private func warnOfOtherSpace(_ fact: String, advice: String?) {
        let warning = Diagnosis(
            .warning, "other_key_space", "the \(space.other.name) \(fact)", advice: advice)
        report(warning, format: .text)
    }

    private func otherSpaceHasKeys(_ range: [String]) async -> Bool {
        await isTrueInOtherSpace { (other) throws(CommandFailure) in
            let target = other.target("scan", range + ["keys_only=true", "limit=1"])
            let first = try AnswerObject(try await other.call("GET", target).body, of: origin)
            // A page that ends early has only passed deleted or expired keys.
            var page = first
            for _ in 0..<Self.emptyPagesMax where page.objects("entries").isEmpty {
                guard let cursor = page.text("next_cursor") else { break }
                page = try await other.page(from: cursor)
            }
            return !page.objects("entries").isEmpty
        }
    }

    /// Returns false if the request fails, because the result only improves a message.
    private func isTrueInOtherSpace(
        _ isTrue: (NodeClient) async throws(CommandFailure) -> Bool
    ) async -> Bool {
        var other = withoutLimitWaits
        other.space = space.other
        do throws(CommandFailure) {
            return try await withoutLimitWaits.mayReadOtherSpace() ? try await isTrue(other) : false
        } catch {
            return false
        }
    }

    /// Whether the token may read there whatever it may use here. A refused look for a hint would
    /// appear in the audit log as an attempt to reach forbidden keys.
    private func mayReadOtherSpace() async throws(CommandFailure) -> Bool {
        guard hasToken else { return true }
        let response = try await exchange("GET", Bytes("/v1/token".utf8))
        guard response.status == 200 else { return response.status == 404 }
        let token = try AnswerObject(response.body, of: origin)
        let own = space == .raw ? "raw" : "kv"
        let rights = token.objects("rights")
        let readable = rights.filter { $0.text("space") != own && $0.flag("read") == true }
        return rights.filter { $0.text("space") == own }.allSatisfy { right in
            let prefix = right.bytes("prefix") ?? []
            return readable.contains { prefix.starts(with: $0.bytes("prefix") ?? []) }
        }
    }
}
