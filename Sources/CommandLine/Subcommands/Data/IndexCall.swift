/// The route of one index, and the wait for its next state.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import HTTPCore
internal import MartletClient
internal import Settings
internal import Terminal

struct IndexCall {
    let server: NodeClient
    let target: Bytes
    private let name: String
    /// A timeout that the user has given applies to the whole wait.
    private let hasDeadline: Bool

    /// Short enough for a smooth progress bar.
    private static let pause = Duration.milliseconds(200)

    static func check(_ name: String) throws {
        do { _ = try Client.Index.target(of: name) } catch let error as MartletError {
            throw ValidationError(error.detail)
        }
    }

    init(_ name: String, at server: NodeClient, hasDeadline: Bool) {
        (self.name, self.server, self.hasDeadline) = (name, server, hasDeadline)
        target = Bytes("/v1/indexes/\(percentEncoded(name))".utf8)
    }

    init(_ name: String, _ connection: ConnectionOptions) throws {
        let server = try connection.connect(to: .versioned)
        self.init(name, at: server, hasDeadline: connection.rules.hasTimeout)
    }

    /// Returns the first response with another state, or with 404.
    func wait(while state: String) async throws(CommandFailure) -> ClientResponse {
        var bar = ProgressBar(state, total: 100)
        defer { bar.clear() }
        if state == "building" { bar.show(0) }
        var outage = Outage(of: .transfer, at: server)
        outage.end()
        repeat {
            do throws(CommandFailure) {
                let next = try await server.exchange("GET", target)
                if ServerProblem(next).code == ProblemCode.indexNotFound.rawValue { return next }
                let body = try server.success(next, changes: .nothing).body
                let index = try AnswerObject(body, of: server.origin)
                guard index.text("state") == state else { return next }
                if let percent = index.builtPercent { bar.show(percent) }
                outage.end()
            } catch {
                bar.clear()
                try await outage.wait(after: error)
            }
            do { try await Task.sleep(for: Self.pause) } catch { break }
        } while !hasDeadline || server.deadline > .now
        throw CommandFailure(
            .outcomeUnknown, "outcome_unknown", "the cluster is still \(state) the index \(name)",
            advice: server.indexesAdvice)
    }

    /// Says why a declared index will not become ready; nil if nothing prevents that.
    /// - Parameter next: the advice that checks a violated index again.
    func failure(of index: AnswerObject, _ form: TextForm, next: String) -> CommandFailure? {
        guard let state = index.text("state"), state != "removing" else {
            return CommandFailure(
                .no, "index_not_found", "another client has removed the index \(name)",
                advice: server.indexesAdvice)
        }
        guard state == "violated" else { return nil }
        let keys = index.objects("violations").map {
            String(decoding: form.text($0.bytes("key") ?? []), as: UTF8.self)
        }
        return CommandFailure(
            .dataWrong, "unique_violation",
            "stored rows are duplicates or do not fit the columns of the index \(name), such as "
                + "\(keys.joined(separator: ", ")); the index stays, and refuses to write further "
                + "such rows with unique_violation or type_mismatch",
            advice: "correct these rows and \(next); or "
                + server.command("index remove", shellQuoted(name)))
    }
}

extension AnswerObject {
    var builtPercent: Int? { real("built_ratio").map { Int(min(max($0, 0), 1) * 100) } }

    /// Prints what the node has to say about an index, if anything.
    func reportWarning() {
        guard let warning = text("warning") else { return }
        let fact = TextTable.printable("the index \(text("name") ?? ""): \(warning)")
        let advice = "to correct a definition, remove the index and create it again"
        report(Diagnosis(.warning, "index_does_not_fit", fact, advice: advice), format: .text)
    }
}
