/// Commands and options of other programs, and what they are called here.
///
/// The nearest spelling is no help for these: `set` is closer to `get` than to `put`.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import Settings

enum FamiliarWords {
    private static let commands = [
        "put": ["set", "add", "write", "insert", "create", "update", "upsert", "setex", "setnx"],
        "get": ["read", "fetch", "cat"],
        "delete": ["rm", "remove", "del", "unset", "erase", "unlink"],
        "scan": ["ls", "list", "keys", "range", "dir", "find"],
        "import": ["load"], "export": ["dump"], "backup": ["save", "snapshot"],
        "serve": ["start", "run", "server", "daemon", "agent"],
        "stores": ["members", "member", "nodes", "peers"], "status": ["info", "stats"],
        "healthcheck": ["ping", "health"], "bench": ["benchmark"],
        "create": ["add", "new"], "list": ["ls"], "remove": ["delete", "del", "drop", "rm"],
        "revoke": ["delete", "del", "drop", "rm", "remove"],
    ]

    /// Host and port options of other programs. Martlet has one option for both.
    private static let hosts = ["--host", "--hostname", "--ip"]
    private static let ports = ["--port", "-p"]

    /// The familiar names of each option. The first match that the command has is suggested.
    private static let options = [
        (
            "--listen",
            hosts + ports + ["--bind", "--addr", "--address", "--http-addr", "--listen-address"]
        ),
        (
            "--url",
            hosts + ports + ["--addr", "--address", "--http-addr", "--server", "--node"]
                + ["--endpoint", "--endpoints"]
        ),
        ("--data-dir", ["--data", "--dir", "--db", "--path", "--data-path"]),
        ("--tls-cert", ["--cert", "--cert-file"]), ("--tls-key", ["--key", "--key-file"]),
        ("--tls-ca", ["--ca", "--cacert", "--ca-cert", "--ca-file", "--trusted-ca-file"]),
        ("--token-file", ["--token", "--user", "--password", "--auth"]),
        ("--cores", ["--cpus", "--threads", "--workers"]),
        ("--join", ["--peers", "--cluster", "--retry-join"]),
        ("--ttl", ["--ex", "--expire", "--expires", "--expiry", "--lease"]),
        ("--if-absent", ["--nx"]), ("--limit", ["--count", "--max"]),
        ("--prefix", ["--recurse", "--recursive", "--key-prefix"]),
        ("--keys", ["--keys-only"]),
        ("--file", ["--out", "--output-file"]),
    ]

    static func command(for word: String, among names: [String]) -> String? {
        names.first { commands[$0]?.contains(word.lowercased()) == true }
    }

    /// Returns the message for an unknown option that other programs have.
    /// - Parameter fact: the parser's message.
    static func option(
        in fact: String, of command: CommandPath, _ arguments: [String]
    ) -> (fact: String, advice: String?)? {
        guard let unknown = fact.firstMatch(of: /^Unknown option '(-[^' ]+)'/)?.1,
            !command.names.isEmpty
        else { return nil }
        let help = Martlet.helpMessage(for: command.type)
        let known = options.first { name, familiar in
            familiar.contains(String(unknown)) && help.contains("\(name) ")
        }
        guard let name = known?.0 else { return nil }
        return (
            "Unknown option '\(unknown)'. Did you mean '\(name)'?",
            corrected(arguments, String(unknown), to: name)
        )
    }

    /// The parser suggests `--help` for `--host`.
    static func withoutFarSuggestion(_ fact: String) -> String {
        let pattern = /^(Unknown option '-+([^' ]+)')\. Did you mean '-+([^' ]+)'\?$/
        guard let match = fact.wholeMatch(of: pattern),
            NearestName.find(match.2, among: [String(match.3)]) == nil
        else { return fact }
        return String(match.1)
    }

    /// The same command with `option` in place of `familiar`.
    private static func corrected(
        _ arguments: [String], _ familiar: String, to option: String
    ) -> String? {
        // The value of the other option is a secret, which no message may repeat.
        if option == "--token-file" { return "--token-file FILE   # a file with the secret" }
        guard (hosts + ports).contains(familiar) else {
            return pastedCommand(
                arguments.map {
                    $0 == familiar || $0.hasPrefix("\(familiar)=")
                        ? option + $0.dropFirst(familiar.count) : $0
                })
        }
        var (words, host, port) = ([String](), "127.0.0.1", "7171")
        var rest = arguments[...]
        while let word = rest.popFirst() {
            let (name, value) = word.splitOnce("=")
            guard (hosts + ports).contains(name) else {
                words.append(word)
                continue
            }
            guard let value = value ?? rest.popFirst() else { return nil }
            if ports.contains(name) { port = value } else { host = value }
        }
        if host == "localhost", option == "--listen" { host = "127.0.0.1" }
        if host.contains(":"), !host.hasPrefix("[") { host = "[\(host)]" }
        return pastedCommand(
            words + [option, "\(option == "--url" ? "http://" : "")\(host):\(port)"])
    }
}
