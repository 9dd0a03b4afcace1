/// The options that say which nodes a command asks, and how.
package import ArgumentParser
internal import Base
package import HTTPCore
internal import MartletClient
internal import Settings
internal import Terminal

package struct ConnectionOptions: ParsableArguments {
    @Option(
        name: .customLong("url"), parsing: .singleValue,
        help: ArgumentHelp(
            "The node to ask. Name several nodes of a cluster with commas, or repeat the option: "
                + "if one does not answer, the next is asked. "
                + "[MARTLET_URL, else http://127.0.0.1:7171]", valueName: "url"))
    var urls: [String] = []

    @OptionGroup package var rules: ClientRules

    /// All addresses with commas between them; nil if there are none.
    package var url: String? { urls.isEmpty ? nil : urls.joined(separator: ",") }

    package init() {}

    package func connect(to space: KeyRoutes = .raw) throws(CommandFailure) -> NodeClient {
        var server = try NodeClient(url, rules)
        server.space = space
        return server
    }
}

/// The options of commands that also accept the node's URL as an argument.
package struct NodeArgument: ParsableArguments {
    @Argument(help: ArgumentHelp("The node, as with --url.", valueName: "url")) var node: String?
    @OptionGroup package var connection: ConnectionOptions

    package init() {}

    package func validate() throws {
        if node != nil, connection.url != nil { throw ValidationError("The node is given twice.") }
    }

    /// The equivalent options, for commands that a message suggests.
    package var options: ConnectionOptions {
        var options = connection
        if let node { options.urls = [node] }
        return options
    }

    /// - Parameters:
    ///   - usage: the command, to which a URL can be added.
    ///   - isAboutOneNode: asks no other address than the first.
    package func connect(
        _ usage: String, isAboutOneNode: Bool = false
    ) throws(CommandFailure) -> NodeClient {
        try NodeClient(
            node ?? connection.url, connection.rules, usage: node == nil ? "--url" : usage,
            isAboutOneNode: isAboutOneNode)
    }
}

/// The timeout, token and TLS options of every client command.
package struct ClientRules: ParsableArguments {
    @OptionGroup package var token: TokenFileOptions
    @OptionGroup var trusted: TrustOptions

    @Option(
        help: ArgumentHelp(
            "How long to wait for each answer, and for standard input, as in 500ms or 10s. "
                + "[MARTLET_TIMEOUT, else 10s for an answer and no limit for the input]",
            valueName: "time"))
    var timeout: String?

    package init() {}

    package func duration() throws(CommandFailure) -> Duration {
        guard let text = timeout ?? ClientFile.value(of: .timeout) else {
            return .seconds(10)
        }
        guard let span = TimeSpan(text), span.duration > .zero else {
            throw CommandFailure(
                Diagnosis(
                    .error, "invalid_timeout",
                    "the time-out is \"\(TextTable.printable(text))\", "
                        + "and must be a time, as in 10s",
                    advice: "--timeout 10s"),
                timeout == nil ? .configuration : .usage)
        }
        return span.duration
    }

    /// A command that asks the same node, to be pasted.
    /// - Parameters:
    ///   - operand: a quoted argument. It comes last, because it may contain `--`.
    ///   - url: the URL that the user gave, if any.
    package func command(
        _ words: String, _ operand: String? = nil, at url: String?, because reason: String? = nil
    ) -> String {
        let given = [
            ("--url", url), ("--tls-ca", trusted.tlsCa), ("--timeout", timeout),
            ("--token-file", words.contains("--token-file") ? nil : token.tokenFile),
        ]
        let options = given.compactMap { name, value in value.map { "\(name) \(shellQuoted($0))" } }
        let all = ["martlet \(words)"] + options + [operand].compactMap(\.self)
        return all.joined(separator: " ") + (reason.map { "   # \($0)" } ?? "")
    }

    /// True if the user has set a timeout.
    package var hasTimeout: Bool { timeout != nil || ClientFile.value(of: .timeout) != nil }
}

package struct TrustOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Certificates of the authorities to trust, in PEM form. Needed for https if the "
                + "system does not trust the issuer of the node's certificate. With it, an "
                + "address without a scheme means https. "
                + "[MARTLET_TLS_CA, else the system's]", valueName: "file"),
        completion: .file())
    package var tlsCa: String?

    package var trust: TLSContext.Trust { authorities.map { .authorities(path: $0) } ?? .system }

    private var authorities: String? { tlsCa ?? ClientFile.value(of: .tlsCA) }

    package init() {}

    /// An address that `origins` accepts, for advice.
    package var exampleURL: String {
        authorities == nil ? "http://127.0.0.1:7171" : "https://HOST:7171"
    }

    /// The addresses in a list with commas. With an authority, only loopback may be without TLS.
    package func origins(in list: String) throws(ClientError) -> [Origin] {
        try NodeAddresses.origins(in: list, hasAuthority: authorities != nil)
    }

    /// Warns if an address on loopback is without TLS, so that the authority is not used.
    /// - Parameter areSettings: whether the addresses are from a variable or the file. Otherwise
    ///   the authorities that are set there may be meant for another cluster.
    package func warnIfUnused(at origins: [Origin], areSettings: Bool = false) {
        guard origins.contains(where: { $0.scheme != .https }) else { return }
        let variable = ClientSetting.tlsCA.variable
        let setting = environmentVariables()[variable] == nil ? "tls_ca" : variable
        warnOfIgnored(
            ["--tls-ca": tlsCa != nil, setting: tlsCa == nil && areSettings && authorities != nil],
            "on an address without TLS", advice: "begin each address with https://")
    }

    /// Reports an unreadable certificate file, which would otherwise look like an unreachable node.
    package func check() throws(CommandFailure) {
        guard authorities != nil else { return }
        do throws(TLSFileError) {
            _ = try TLSContext.client(trust: trust, protocols: [.http1])
        } catch {
            let advice =
                switch error {
                case .notAFile, .tooLarge: "--tls-ca FILE   # certificates in PEM form"
                default: error.advice
                }
            throw CommandFailure(
                Diagnosis(.error, "certificate_unreadable", error.description, advice: advice),
                .notAllowed)
        }
    }
}
