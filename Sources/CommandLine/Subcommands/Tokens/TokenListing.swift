/// `martlet token list` and `martlet token show`: tokens as a table or as the node's JSON.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal

struct ListTokensCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List the tokens with their rights. Secrets cannot be shown.",
        discussion: """
              martlet token list
              martlet token list --json | jq -r '.tokens[].name'
            """)

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let server = try connection.connect()
        var tokens: [AnswerObject] = []
        var isEnforced = true
        try await server.forEachTokenPage(json: output.isJSON) {
            body, page throws(CommandFailure) in
            if output.isDocument { try output.emitDocument(body, isFirst: tokens.isEmpty) }
            tokens += page.objects("tokens")
            isEnforced = page.flag("enforced") != false
        }
        if !output.isDocument { show(tokens, output) }
        guard !isEnforced else { return }
        let warning = Diagnosis(
            .warning, "no_tokens", "there is no admin token, so every client may do everything",
            advice: server.command("token create admin --role admin --file admin.token"))
        report(warning, format: .text)
    }
}

struct ShowTokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show a token, or the one that this command uses.",
        discussion: """
              martlet token show shop
              martlet token show --token-file shop.token
            """)

    @Argument(help: "The name of the token. [the command's own]") var name: String?
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let server = try connection.connect()
        let target = name.map(TokenSubmission.target) ?? Bytes("/v1/token".utf8)
        let body = try await server.call("GET", target, json: output.isJSON).body
        if output.isDocument { return try output.emitDocument(body) }
        show([try AnswerObject(body, of: server.origin)], output)
    }
}

extension NodeClient {
    func forEachTokenPage(
        json: Bool, _ visit: (Bytes, AnswerObject) throws(CommandFailure) -> Void
    ) async throws(CommandFailure) {
        var cursor: String?
        repeat {
            let target = "/v1/tokens" + (cursor.map { "?cursor=\(percentEncoded($0))" } ?? "")
            let body = try await call("GET", Bytes(target.utf8), json: json).body
            let page = try AnswerObject(body, of: origin)
            try visit(body, page)
            cursor = page.text("next_cursor")
        } while cursor != nil
    }
}

/// The claims that a token demands, or the issuer and subject of the command's own JWT.
private func claims(of token: AnswerObject) -> String {
    guard let rule = token.object("jwt") else { return "-" }
    var pairs = [
        ("iss", rule.text("issuer")),
        (rule.text("audience_claim").map { "aud|\($0)" } ?? "aud", rule.text("audience")),
        ("sub", token.text("subject")),
    ]
    if let claims = rule.object("claims") {
        pairs += claims.members.map { ($0.name, claims.text($0.name)) }
    }
    return pairs.compactMap { name, value in value.map { "\(name)=\($0)" } }.joined(separator: " ")
}

private let limitNames = [
    "requests_per_second", "bytes_per_second", "work_per_second", "write_bytes_per_day", "streams",
]

/// Rights and limits are written as the options of `martlet token create`.
private func show(_ tokens: [AnswerObject], _ output: OutputOptions) {
    guard !tokens.isEmpty else { return }
    var table = TextTable("name", "role", "read", "write", "limits", "expires")
    for token in tokens {
        func prefixes(_ kind: String) -> String {
            token.objects("rights").filter { $0.flag(kind) == true }.map { right in
                "\(right.text("space") ?? ""):\(TextTable.printable(right.bytes("prefix") ?? []))"
            }.joined(separator: " ")
        }
        let limits =
            limitNames.compactMap { name in
                token.number(name).map { "\(name.replacing("_", with: "-"))=\($0)" }
            } + (token.flag("audit") == true ? ["audit"] : [])
        func cell(_ text: String?) -> String { text.flatMap { $0.isEmpty ? nil : $0 } ?? "-" }
        table.addPrintable(
            TextTable.printable(token.text("name") ?? ""),
            TextTable.printable(cell(token.text("role"))),
            cell(prefixes("read")), cell(prefixes("write")), cell(limits.joined(separator: " ")),
            TextTable.printable(token.text("expires_at") ?? "never"))
    }
    if tokens.contains(where: { $0["jwt"] != nil }) {
        table.append(columns: ["jwt"]) { [claims(of: tokens[$0])] }
    }
    emit(Bytes(table.text(aligned: output.isAligned).utf8))
}
