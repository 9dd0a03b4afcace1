/// The three forms in which a `Client` takes its token. No message contains a secret.
private import FoundationEssentials

enum GivenToken {
    case fixed(String)
    case renewable(TokenSource)

    init(secret: String) throws { self = .fixed(try Self.word(in: secret)) }

    /// - Parameter name: the argument or the variable that has the path.
    init(file: String, name: String) throws {
        // The program may change its directory later.
        let path =
            file.hasPrefix("/") ? file : "\(FileManager.default.currentDirectoryPath)/\(file)"
        let secret = try Self.read(path, name)
        let source = TokenSource(file: path, secret: secret, mayWriteOnce: false) {
            try Self.read(path, name)
        }
        self = source.map { .renewable($0) } ?? .fixed(secret)
    }

    init(function: @escaping TokenSource.Read, timeout: Duration) {
        self = .renewable(
            TokenSource { try Self.word(in: try await Self.call(function, within: timeout)) })
    }

    private static func read(_ path: String, _ name: String) throws -> String {
        let text: String
        do { text = try String(contentsOfFile: path, encoding: .utf8) } catch {
            // The path may be the secret by mistake, so the message does not repeat it.
            throw MartletError(argument: "\(name) must name a readable file.")
        }
        return try word(in: text)
    }

    private static func call(_ function: @escaping TokenSource.Read, within timeout: Duration)
        async throws -> String
    {
        try await withThrowingTaskGroup(of: String?.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await function() }
            group.addTask {
                try await Task.sleep(for: timeout)
                return nil
            }
            if case let secret?? = try await group.next() { return secret }
            throw MartletError(
                "unauthenticated",
                "The token function has not returned within the timeout. Check its source.")
        }
    }

    private static func word(in text: String) throws -> String {
        let words = text.split(whereSeparator: \.isWhitespace)
        guard words.count == 1, String(words[0]).isOneWord else {
            throw MartletError(argument: "The token must be one word of ASCII: its secret.")
        }
        return String(words[0])
    }
}
