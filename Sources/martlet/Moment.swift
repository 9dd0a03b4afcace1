/// A point in the history of the versioned keys, as `--at` and `--to` take it.
internal import ArgumentParser
internal import Base
internal import HTTP
internal import Settings

enum Moment: Sendable {
    case version(String)
    case age(seconds: Int64)
    case time(String)

    /// Numbers below this are seconds, as in other options. Such a version would be from 1970.
    private static let versionMin: UInt64 = 1_000_000_000_000

    init(_ text: String) throws {
        let unquoted = unquoted(text)
        if let number = UInt64(unquoted), number >= Self.versionMin {
            self = .version(unquoted)
        } else if let span = TimeSpan(text), span.duration.components.attoseconds == 0 {
            self = .age(seconds: span.duration.components.seconds)
        } else if Self.isTime(text) {
            self = .time(text)
        } else {
            throw ValidationError(
                "It must be an age such as 5m, a time such as 2026-12-24T18:00:00Z, or a version "
                    + "that martlet kv put prints.")
        }
    }

    private static func isTime(_ text: String) -> Bool {
        do throws(DecodeError) {
            _ = try WallTime(rfc3339: Bytes(text.utf8))
            return true
        } catch {
            return false
        }
    }

    /// Converts the moment to a version, by the cluster's clock instead of the local one.
    func version(at server: Connection) async throws(CommandFailure) -> String {
        let parameter: String
        switch self {
        case .version(let version): return version
        case .age(let seconds): parameter = "age_seconds=\(seconds)"
        case .time(let time): parameter = "time=\(percentEncoded(time))"
        }
        let response = try await server.call("GET", server.target("version", [parameter]))
        guard let version = try AnswerObject(response.body, of: server.origin).text("version")
        else {
            throw CommandFailure(
                Diagnosis(
                    .error, "answer_unreadable", "\(server.origin) returned no version",
                    advice: "curl '\(server.origin)/v1/version?\(parameter)'"), .fault)
        }
        return version
    }
}
