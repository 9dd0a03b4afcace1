/// `martlet du`: the space that each folder takes. A folder is a prefix up to a slash.
///
/// A scan with a delimiter finds the folders, and `/v1/sizes` estimates them without reading them.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import JSONBytes
internal import Placement
internal import Settings
internal import Terminal

struct DuCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "du",
        abstract: "Show the size of each folder, the largest first.",
        discussion: """
              martlet du
              martlet du users/ --space kv

            A folder is a prefix that ends with a slash. Sizes are estimates of one copy on
            disk, with the old versions and deleted keys that are not removed yet.
            """)

    enum Space: String, CaseIterable, ExpressibleByArgument {
        case kv, raw
    }

    @Argument(help: "Only keys that begin with this text.") var prefix: String?
    @Option(help: ArgumentHelp("Only this key space. [both]", valueName: "space"))
    var space: Space?
    @OptionGroup var form: TextForm
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    /// The search for folders ends after so many of them, or after so many pages of keys.
    private static let foldersMax = 2_000
    private static let pagesMax = 200
    private static let namesPerPage = 1_000

    private struct Usage {
        var space: Space
        var folders: [(name: Bytes, bytes: UInt64)] = []
        var total: UInt64 = 0
        /// Whether there may be further folders.
        var isTruncated = false
        var isPartial = false
    }

    func run() async throws {
        let start = try form.bytes(prefix ?? "", "the prefix")
        var all: [Usage] = []
        for space in space.map({ [$0] }) ?? Space.allCases {
            all.append(try await measure(start, in: space))
        }
        if output.isDocument {
            try output.emitDocument(document(all))
        } else {
            emit(Bytes(table(all, under: start).text(aligned: output.isAligned).utf8))
        }
        let server = try connection.connect()
        if !output.isDocument, all.contains(where: \.isTruncated) {
            let fact = "only the first folders are listed; the total includes the others"
            let advice = server.command("du PREFIX", because: "with a longer prefix")
            report(Diagnosis(.warning, "folders_omitted", fact, advice: advice), format: .text)
        }
        if all.contains(where: \.isPartial) {
            let fact = "some regions were not measured exactly once, so the sizes may be wrong"
            throw server.incomplete("sizes_partial", fact)
        }
    }

    private func measure(_ start: Bytes, in space: Space) async throws(CommandFailure) -> Usage {
        let server = try connection.connect(to: space == .kv ? .versioned : .raw)
        var progress = ProgressLine()
        defer { progress.clear() }
        var usage = Usage(space: space)
        var names: [Bytes] = []
        var query: [String]? = [try form.parameter("prefix", prefix), "delimiter=/&keys_only=true"]
        for _ in 0..<Self.pagesMax where names.count < Self.foldersMax {
            guard let parameters = query else { break }
            let target = server.target("scan", parameters + ["limit=\(Self.namesPerPage)"])
            let response = try await server.call("GET", target, json: output.isJSON)
            let page = try AnswerObject(response.body, of: server.origin)
            names += page.objects("common_prefixes").compactMap { $0.bytes("prefix") }
            query = page.text("next_cursor").map { ["cursor=" + percentEncoded($0)] }
            if query != nil { progress.show("\(counted(names.count, "folder")) found") }
        }
        usage.isTruncated = query != nil
        let asked = [start] + names
        var sizes: [UInt64] = []
        for first in stride(from: 0, to: asked.count, by: Limits.rangesPerSizeSurvey) {
            if first > 0 { progress.show("\(first) of \(names.count) folders measured") }
            let portion = asked.dropFirst(first).prefix(Limits.rangesPerSizeSurvey)
            let answer = try await estimate(portion, in: space, at: server)
            sizes += answer.objects("sizes").map { $0.number("bytes") ?? 0 }
            if answer.flag("partial") == true { usage.isPartial = true }
        }
        usage.folders = zip(names, sizes.dropFirst()).map { ($0, $1) }.sorted { $0.1 > $1.1 }
        // Small folders are measured before compression.
        usage.total = max(sizes.first ?? 0, usage.folders.reduce(0) { $0 &+ $1.bytes })
        return usage
    }

    private func estimate(
        _ prefixes: ArraySlice<Bytes>, in space: Space, at server: NodeClient
    ) async throws(CommandFailure) -> AnswerObject {
        var json = JSONWriter()
        json.beginObject()
        json.member("space", space.rawValue)
        json.name("ranges")
        json.beginArray()
        for prefix in prefixes {
            json.beginObject()
            json.twin("prefix", "prefix_base64", prefix)
            json.endObject()
        }
        json.endArray()
        json.endObject()
        let response = try await server.call(
            "POST", Bytes("/v1/sizes".utf8),
            headers: [ClientHeader("content-type", "application/json")], body: json.bytes,
            json: output.isJSON)
        return try AnswerObject(response.body, of: server.origin)
    }

    /// As in `du`, the last row of a space has the prefix itself, with the total.
    private func table(_ all: [Usage], under start: Bytes) -> TextTable {
        var table = TextTable("size", "share", "space", "folder")
        let whole = max(1, all.reduce(0) { $0 &+ $1.total })
        for usage in all {
            func add(_ bytes: UInt64, _ name: String) {
                let share = "\(Int((Double(bytes) / Double(whole) * 100).rounded()))"
                table.addPrintable(
                    output.size(bytes), share + (output.isAligned ? " %" : ""),
                    usage.space.rawValue, name)
            }
            for folder in usage.folders {
                add(folder.bytes, TextTable.printable(form.text(folder.name)))
            }
            guard output.isAligned else {
                add(usage.total, TextTable.printable(form.text(start)))
                continue
            }
            let rest = usage.folders.reduce(usage.total) { $0 &- $1.bytes }
            if rest > 0, !usage.folders.isEmpty { add(rest, "(other and deleted keys)") }
            add(usage.total, "(total)")
        }
        return table
    }

    private func document(_ all: [Usage]) -> Bytes {
        var json = JSONWriter()
        json.beginObject()
        json.name("spaces")
        json.beginArray()
        for usage in all {
            json.beginObject()
            json.member("space", usage.space.rawValue)
            json.member("bytes", usage.total)
            json.name("folders")
            json.beginArray()
            for folder in usage.folders {
                json.beginObject()
                json.twin("prefix", "prefix_base64", folder.name, alwaysBase64: form.base64)
                json.member("bytes", folder.bytes)
                json.endObject()
            }
            json.endArray()
            json.member("truncated", usage.isTruncated)
            json.member("partial", usage.isPartial)
            json.endObject()
        }
        json.endArray()
        json.endObject()
        json.endLine()
        return json.bytes
    }
}
