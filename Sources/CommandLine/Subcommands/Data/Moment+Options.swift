/// `--at` and `--to`: from the text of the option to a version of the cluster.
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import Settings
internal import Terminal

extension Moment {
    static let forms =
        "an age such as 5m, a time such as 2026-12-24T18:00:00Z, a Unix time, or a version that "
        + "martlet kv put prints"

    init(option text: String) throws {
        do throws(TimeMistake) {
            try self.init(text, now: .current)
        } catch {
            throw ValidationError(error.cause ?? "It must be \(Self.forms).")
        }
    }

    /// Converts the moment to a version, by the cluster's clock instead of the local one.
    func version(at server: NodeClient) async throws(CommandFailure) -> String {
        let parameter: String
        switch self {
        case .version(let version): return "\(version)"
        case .age(let seconds): parameter = "age_seconds=\(seconds)"
        case .time(let time): parameter = "time=\(percentEncoded(time.text))"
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
