/// Reads the pages of a query over the range that a command has been given.
///
/// It reads pages and not the stream, because a stream cannot say which key made it fail.
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import JSONBytes
internal import MartletClient
internal import QueryEngine
internal import QuerySyntax
internal import Settings
internal import Terminal

struct QueryReader {
    let server: NodeClient
    /// The bounds as the user writes them. An empty one is absent.
    let prefix: String?
    let start: String?
    let end: String?
    let form: TextForm
    /// Whether a refusal is printed as JSON.
    let json: Bool
    /// The part of the range that is read; nil for all of it.
    var remainder: KeyRange?

    /// Runs the query once, and returns the columns that no value has.
    func readPages(
        of text: QueryText, at version: String?, limit: Int?,
        _ take: (Bytes, RowsAnswer) throws -> Void
    ) async throws -> [Bytes] {
        var rest = limit
        var cursor: Bytes?
        var missing: [Bytes]?
        repeat {
            let (body, page) = try await read(text, at: version, rest: rest, cursor: cursor)
            try take(body, page)
            rest = rest.map { $0 - page.rows.count }
            cursor = page.nextCursor
            if let names = page.missingColumns {
                missing = missing?.filter(Set(names).contains) ?? names
            }
        } while cursor != nil && rest ?? 1 > 0
        return missing ?? []
    }

    func warn(ofMissing missing: [Bytes]) {
        guard !missing.isEmpty else { return }
        let names = missing.map { "\"\(TextTable.printable($0))\"" }.joined(separator: " or ")
        report(
            Diagnosis(
                .warning, "column_missing", "no value that was read has \(names)",
                advice: server.command(listingWords, because: "lists the members")), format: .text)
    }

    /// A POST reads exact names, but a space beside a comma usually belongs to the list. The first
    /// page tells whether the members have it.
    func resolvingSpaces(in text: QueryText, at version: String?) async throws -> QueryText {
        guard let probe = text.spaceProbe else { return text }
        let answer = try await read(
            probe, at: version, rest: Limits.entriesPerPageDefault, cursor: nil)
        guard let missing = answer.page.missingColumns else { return text }
        return text.resolvingSpaces(missingInProbe: Set(missing))
    }

    private func read(
        _ text: QueryText, at version: String?, rest: Int?, cursor: Bytes?
    ) async throws -> (body: Bytes, page: RowsAnswer) {
        let request = try text.body(at: version, rest: rest, cursor: cursor) {
            try writeBounds(to: &$0)
        }
        let body = try await server.call(
            "POST", server.target("query"),
            headers: [ClientHeader("content-type", "application/json")], body: request, json: json
        ).body
        guard let page = RowsAnswer(body) else { throw server.unreadable("page of rows") }
        return (body, page)
    }

    private var listingWords: String {
        var words = form.base64 ? "kv columns --base64" : "kv columns"
        for case (let name, let text?) in [("prefix", prefix), ("start", start), ("end", end)]
        where !text.isEmpty {
            words += " --\(name)=\(shellQuoted(text))"
        }
        return words
    }

    private func writeBounds(to json: inout JSONWriter) throws(CommandFailure) {
        if let remainder {
            json.twin("start", "start_base64", remainder.start.bytes)
            if let end = remainder.end { json.twin("end", "end_base64", end.bytes) }
            return
        }
        let bounds: [(name: StaticString, twin: StaticString, text: String?)] = [
            ("prefix", "prefix_base64", prefix), ("start", "start_base64", start),
            ("end", "end_base64", end),
        ]
        for bound in bounds {
            guard let text = bound.text, !text.isEmpty else { continue }
            json.twin(bound.name, bound.twin, try form.bytes(text, "the \(bound.name)"))
        }
    }
}

extension NodeClient {
    /// The failure for a successful response that lacks a part.
    func unreadable(_ part: String) -> CommandFailure {
        CommandFailure(
            .fault, "answer_unreadable", "\(origin) sent no \(part)", advice: "curl -v \(origin)/")
    }
}
