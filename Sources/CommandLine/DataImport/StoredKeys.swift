/// The requests with which an import learns what the cluster already stores.
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import JSONBytes
internal import MartletClient
internal import Settings
internal import Terminal

struct StoredKeys {
    let server: NodeClient

    /// The number of names that are tried in the search for an empty prefix.
    private static let prefixesMax = 20
    /// Stands in advice for a prefix that the user has to choose.
    private static let prefixToChoose = "EMPTY_PREFIX/"
    /// The number of the largest values that every node can send in one response, in base64.
    private static let fewKeys = Limits.batchAnswerBytes / Limits.valueBytes
    private static let tooLarge = "answer_too_large"

    /// The prefixes that the token may read, as far as it says. A refused attempt would appear in
    /// the audit log, although an import needs only the right to write.
    func readablePrefixes() async throws(CommandFailure) -> [Bytes] {
        let all = [Bytes()]
        guard server.hasToken else { return all }
        let response = try await server.exchange("GET", Bytes("/v1/token".utf8))
        guard response.status == 200 else { return all }
        let token = try AnswerObject(response.body, of: server.origin)
        guard token.text("role") != "admin" else { return all }
        let space = server.space == .raw ? "raw" : "kv"
        return token.objects("rights")
            .filter { $0.text("space") == space && $0.flag("read") == true }
            .map { $0.bytes("prefix") ?? [] }
    }

    func mayRead(_ prefix: String) async throws(CommandFailure) -> Bool {
        try await readablePrefixes().contains { prefix.utf8.starts(with: $0) }
    }

    /// Whether a key has this prefix; nil if one page, which passed only deleted keys, cannot tell.
    func hasKeys(_ prefix: String) async throws(CommandFailure) -> Bool? {
        let page = try await get("scan", prefix, ["keys_only=true", "limit=1"])
        return !page.objects("entries").isEmpty ? true : page["next_cursor"] == nil ? false : nil
    }

    func isEmpty(_ prefix: String) async throws(CommandFailure) -> Bool {
        if let hasKeys = try await hasKeys(prefix) { return !hasKeys }
        return try await count(prefix) == 0
    }

    func count(_ prefix: String) async throws(CommandFailure) -> Int {
        Int(clamping: try await get("count", prefix).number("count") ?? 0)
    }

    /// Returns the first of `sales/`, `sales-2/` and so on that has no keys, or else
    /// `prefixToChoose`. Returns nil if the token may not read the first one.
    func emptyPrefix(like prefix: String) async throws(CommandFailure) -> String? {
        for number in 1...Self.prefixesMax {
            let candidate = number == 1 ? prefix : "\(prefix.dropLast())-\(number)/"
            guard try await mayRead(candidate) else {
                return number == 1 ? nil : Self.prefixToChoose
            }
            if try await isEmpty(candidate) { return candidate }
        }
        return Self.prefixToChoose
    }

    /// Visits the result of a `get` for each key, with the key's index. Values that did not fit
    /// into one response are requested again. Only one response is kept, because the stored values
    /// of a batch may have gigabytes.
    func read(
        _ keys: [Bytes], _ visit: (Int, AnswerObject) throws(CommandFailure) -> Void
    ) async throws(CommandFailure) {
        var (index, countMax) = (0, keys.count)
        while index < keys.count {
            let part: [AnswerObject]
            do throws(CommandFailure) {
                part = try await batch("get", keys[index...].prefix(countMax), changes: .nothing)
            } catch  where error.diagnosis?.code == Self.tooLarge && countMax > Self.fewKeys {
                countMax = Self.fewKeys
                continue
            }
            let fitting = part.prefix { $0.object("error")?.text("code") != Self.tooLarge }
            for result in part.prefix(max(1, fitting.count)) {
                try visit(index, result)
                index += 1
            }
        }
    }

    /// Applies one operation to each of the keys, and returns as many results.
    func batch(
        _ operation: String, _ keys: ArraySlice<Bytes>, changes: NodeClient.Change
    ) async throws(CommandFailure) -> [AnswerObject] {
        var json = JSONWriter(reservingCapacity: 64 * keys.count)
        json.beginObject()
        json.name("ops")
        json.beginArray()
        for key in keys {
            json.beginObject()
            json.member("op", operation)
            json.twin("key", "key_base64", key, alwaysBase64: true)
            json.endObject()
        }
        json.endArray()
        json.endObject()
        let response = try await server.call(
            "POST", server.target("batch", ["encoding=base64"]),
            headers: [ClientHeader("content-type", "application/json")], body: json.bytes,
            changes: changes)
        let results = try AnswerObject(response.body, of: server.origin).objects("results")
        guard results.count == keys.count else {
            throw CommandFailure(
                .unreachable, "not_martlet", "\(server.origin) answered, but it is not Martlet",
                advice: "curl -v \(server.origin)/")
        }
        return results
    }

    /// Repeats requests that do no harm twice, while the node may accept them in a moment.
    func repeating<Value>(
        _ requests: () async throws(CommandFailure) -> Value
    ) async throws(CommandFailure) -> Value {
        var pauses = RetryPauses(within: server.timeout)
        while true {
            do throws(CommandFailure) {
                return try await requests()
            } catch {
                guard error.isWorthRepeating, await pauses.wait() else { throw error }
            }
        }
    }

    private func get(
        _ route: String, _ prefix: String, _ query: [String] = []
    ) async throws(CommandFailure) -> AnswerObject {
        let range = prefix.isEmpty ? "" : "prefix=\(percentEncoded(prefix))"
        let response = try await server.call("GET", server.target(route, [range] + query))
        return try AnswerObject(response.body, of: server.origin)
    }
}

extension AnswerObject {
    /// Throws the error of a result in a batch. A missing key is none.
    func check(line: Int? = nil) throws(CommandFailure) {
        guard let problem = object("error") else { return }
        let code = problem.text("code") ?? ""
        guard code != "key_not_found" else { return }
        let status = Int(problem.number("status") ?? 500)
        throw CommandFailure(
            ServerProblem.exitStatus(of: code, status: status), TextTable.printable(code),
            (line.map { "line \($0): " } ?? "") + (problem.text("detail") ?? "no detail given"),
            advice: "repeat the command: importing an entry twice does no harm")
    }
}

extension CommandFailure {
    var isWorthRepeating: Bool {
        [.tryAgain, .outcomeUnknown, .unreachable].contains(status)
            && diagnosis?.code != "not_martlet"
    }
}
