/// Keeps an import with row numbers from overwriting the rows of another file.
///
/// Every file has a first row, so equal numbers do not mean the same row as equal keys do. A
/// repeated import finds its own values, and continues.
internal import Base
internal import HTTPCore
internal import Settings
internal import Terminal

struct NumberedRows {
    private let advice: ImportAdvice

    init(_ advice: ImportAdvice) { self.advice = advice }

    /// Fails if one of the keys has another value.
    func check(_ entries: [ImportEntry], at server: NodeClient) async throws(CommandFailure) {
        guard !entries.isEmpty else { return }
        var json = JSONWriter(reservingCapacity: 64 * entries.count)
        json.beginObject()
        json.name("ops")
        json.beginArray()
        for entry in entries {
            json.beginObject()
            json.member("op", "get")
            json.twin("key", "key_base64", entry.key, alwaysBase64: true)
            json.endObject()
        }
        json.endArray()
        json.endObject()
        let response = try await server.exchange(
            "POST", server.target("batch"),
            headers: [ClientHeader("content-type", "application/json")], body: json.bytes)
        let unread = "--replace   # needs no right to read, but overwrites the rows of other files"
        let body = try server.success(
            response, changes: .nothing, advice: response.status == 403 ? unread : nil
        ).body
        let results = try AnswerObject(body, of: server.origin).objects("results")
        for (entry, result) in zip(entries, results) {
            if let problem = result.object("error"), problem.text("code") != "key_not_found" {
                throw ImportLoad.failure(problem, entry.line)
            }
            if let value = result.object("entry")?.bytes("value"), value != entry.value {
                throw refusal(entry)
            }
        }
    }

    private func refusal(_ entry: ImportEntry) -> CommandFailure {
        let reason = "keeps both; or --replace, for a new version of the same file"
        return CommandFailure(
            Diagnosis(
                .error, "row_exists",
                "line \(entry.line) would replace another row, \(CSVReader.shown(entry.key))",
                advice: advice.command(because: reason) { $0.keyPrefix = advice.ownPrefix }),
            .dataWrong)
    }
}
