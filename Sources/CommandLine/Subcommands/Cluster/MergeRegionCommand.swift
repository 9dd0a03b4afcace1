/// `martlet region merge`: replaces two neighbours by one region.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal

struct MergeRegionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "merge",
        abstract: "Merge the region that starts at a key with the one before it.",
        discussion: """
              martlet region merge --raw cache/m
              martlet region merge --kv accounts/5000

            No key is copied, but the smaller region first moves to the stores of the
            larger one. Together they must not exceed the size at which a region splits.
            Their requests wait for a moment, and the merged region gets a new number. If
            no region starts at the key, nothing happens.
            """)

    @Argument(help: "The first key of the upper region.") var key: String
    @OptionGroup var keys: KeySpaceFlags
    @OptionGroup var form: TextForm
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let encoded = String(decoding: Base64.encode(try form.key(key).bytes), as: UTF8.self)
        let space = try keys.space(for: "region merge").word
        let request = #"{"space":"\#(space)","key_base64":"\#(encoded)"}"#
        let server = try connection.connect()
        let seconds = max(1, min(server.timeout, Limits.requestTimeoutMax).components.seconds)
        let response = try await server.exchange(
            "POST", Bytes("/v1/regions/merge".utf8),
            headers: [
                ClientHeader("content-type", "application/json"),
                ClientHeader("request-timeout", "\(seconds)"),
            ], body: Bytes(request.utf8),
            changes: .regions)
        let body = try server.success(response, changes: .regions, json: output.isJSON).body
        if output.isDocument { return try output.emitDocument(body) }
        let merged = try AnswerObject(body, of: server.origin).objects("regions")
        emit(Bytes(ListRegionsCommand.table(merged, form).text(aligned: output.isAligned).utf8))
    }
}
