/// `GET` and `PATCH /v1/settings`: the settings of the cluster, which apply to all nodes.
internal import Base
internal import Commands
internal import Transactions

extension Router {
    func settings(_ request: Request) throws(Problem) -> CommandRequest {
        guard request.method == .patch else { return Self.configure(ClusterSettings()) }
        return try Self.readBody(request, allowed: FieldNames(.historySeconds)) {
            (_, fields) throws(Problem) in
            let history = try fields.integer(.historySeconds, in: Limits.historySeconds)
            return Self.configure(ClusterSettings(historySeconds: history))
        }
    }

    private static func configure(_ change: ClusterSettings) -> CommandRequest {
        CommandRequest(
            commands: [.transaction(Transaction(then: [.configure(change)]))],
            answer: AnswerFormat(.versioned(.settings)))
    }
}

extension VersionedWriter {
    func write(_ report: SettingsReport, to json: inout JSONWriter) {
        let kept = Limits.historyKept.wholeNanoseconds / 1_000_000_000
        json.member("history_seconds", report.settings.historySeconds ?? kept)
        guard report.oldest > .zero else { return }
        json.member("oldest_version", String(report.oldest.rawValue))
        json.member("oldest_time", report.oldest.wall.rfc3339)
    }
}
