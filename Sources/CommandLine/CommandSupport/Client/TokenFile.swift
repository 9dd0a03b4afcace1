/// The file from which a command reads its token.
///
/// A secret is never an argument or a variable, because other programs can see those. No message
/// contains anything that was read from the file.
package import ArgumentParser
internal import Base
private import Glibc
internal import MartletClient
internal import Settings
private import Synchronization
internal import Terminal

package struct TokenFileOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "A file with the secret of a token, if the cluster has tokens. [MARTLET_TOKEN_FILE]",
            valueName: "file"),
        completion: .file())
    package var tokenFile: String?

    /// The secret that has been read. A pipe, as in `--token-file <(pass show shop)`, can be read
    /// only once, and a command may make several connections.
    private static let known = Mutex<(secret: String, source: TokenSource?)?>(nil)

    /// An empty name means no file.
    package var path: String? {
        (tokenFile ?? ClientFile.value(of: .tokenFile)).flatMap { $0.isEmpty ? nil : $0 }
    }

    package init() {}

    /// Names a file that the caller has read itself.
    package mutating func use(_ secret: String, from path: String) {
        tokenFile = path
        Self.known.withLock { $0 = (secret, nil) }
    }

    /// The value of the `Authorization` field at the start of the command; nil without a file.
    package func authorization() throws(CommandFailure) -> String? {
        try load().map { "Bearer \($0.secret)" }
    }

    /// The file, if it can be read again when a node refuses its secret.
    func source() throws(CommandFailure) -> TokenSource? { try load()?.source }

    private func load() throws(CommandFailure) -> (secret: String, source: TokenSource?)? {
        guard let path else { return nil }
        if let known = Self.known.withLock({ $0 }) { return known }
        let file = SecretFile(path: path)
        let secret = try file.read()
        let source = TokenSource(file: path, secret: secret, mayWriteOnce: true) { try file.read() }
        Self.known.withLock { $0 = (secret, source) }
        return (secret, source)
    }
}

struct SecretFile {
    let path: String

    /// The longest secret that a node accepts, in bytes.
    private static let secretBytesMax = 256
    /// The longest JWT, in bytes: half of the header of a request.
    private static let jwtBytesMax = 16 << 10

    /// Returns the only word of the file.
    func read() throws(CommandFailure) -> String {
        // A mistaken `--token-file "$TOKEN"` must not put the secret into a log.
        guard path.firstMatch(of: /^(ml[tp]_[0-9a-f]{16}|eyJ[\w-]+\.ey[\w-]+\.)/) == nil else {
            throw CommandFailure(
                Diagnosis(
                    .error, "token_unreadable", "a secret is given in place of a file's name",
                    advice: "--token-file <(printf %s \"$TOKEN\")"), .notAllowed)
        }
        switch readFile(path, limit: Self.jwtBytesMax + Self.secretBytesMax) {
        case .failure(let error):
            throw unreadable(error.number == EFBIG ? "it is larger than a secret" : error.reason)
        case .success(let bytes):
            let words = bytes.split { [0x20, 0x09, 0x0A, 0x0D].contains($0) }
            guard let word = words.first else { throw unreadable("it is empty") }
            let isJWT = word.count { $0 == UInt8(ascii: ".") } == 2
            guard words.count == 1, word.count <= (isJWT ? Self.jwtBytesMax : Self.secretBytesMax),
                word.allSatisfy({ $0 >= 0x21 && $0 <= 0x7E })
            else { throw unreadable("it must contain the secret and nothing else") }
            return String(decoding: word, as: UTF8.self)
        }
    }

    private func unreadable(_ reason: String) -> CommandFailure {
        CommandFailure(
            Diagnosis(
                .error, "token_unreadable",
                "the token file \(TextTable.printable(path)): \(reason)",
                advice: "--token-file FILE   # with the line that martlet token create prints"),
            .notAllowed)
    }
}
