/// `martlet kv txn`: sends a file as the body of `POST /v1/txn`.
///
/// The node checks the file, so the command accepts whatever the node's version does.
internal import API
internal import ArgumentParser
internal import Base
internal import CommandSupport
internal import DataImport
internal import Glibc
internal import HTTPCore
internal import Settings

struct KvTxnCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "txn",
        abstract: "Run the transaction in a JSON file, and print the answer.",
        discussion: """
            The file is a request of POST /v1/txn. If a comparison does not hold, the
            operations in "otherwise" run and the exit status is 1.

              martlet kv txn transfer.json
              echo '{"then":[{"op":"increment","key":"a"}]}' | martlet kv txn
            """)

    @Argument(
        help: "The file. Standard input is read if it is `-` or left out.", completion: .file())
    var file: String?

    @Flag(help: "Print keys and values in base64.") var base64 = false
    @Flag(help: "Print an error as JSON too.") var json = false
    @OptionGroup var repetition: RepetitionOptions
    @OptionGroup var values: ValueForm
    @OptionGroup var connection: ConnectionOptions

    func validate() throws { try values.check(base64: base64) }

    func run() async throws {
        var server = try connection.connect(to: .versioned)
        server.embedsValues = values.valueJson
        server.repetition = repetition
        let request = ClientRequest(
            "POST", server.target("txn", [base64 ? "encoding=base64" : values.query]),
            headers: [ClientHeader("content-type", "application/json")],
            body: try body(at: server), timeout: server.timeout)
        var response = try await RepeatedWrite(request, at: server).send()
        // Results that are too large to be recorded need a request without an Idempotency-Key.
        if ServerProblem(response).code == ProblemCode.answerTooLarge.rawValue,
            repetition.idempotencyKey == nil
        {
            response = try await server.sendWithinLimits(request, changes: .key)
        }
        let body = try server.success(response, changes: .key, json: json).body
        let hasSucceeded = try server.answer(body).flag("succeeded") != false
        emit(body, before: hasSucceeded ? .success : .no)
        guard hasSucceeded else { throw CommandFailure(.no) }
    }

    private func body(at server: NodeClient) throws(CommandFailure) -> Bytes {
        let source = try ImportInput.Source(file, command: server.keyCommand("txn")) {
            "Type the transaction as JSON, and Ctrl-D to end."
        }
        var input = try ImportInput(source)
        var body = Bytes()
        while let more = try input.next() {
            body += more
            guard body.count <= Limits.bodyBytes else {
                throw CommandFailure(
                    Diagnosis(
                        .error, "request_too_large",
                        "the transaction is larger than \(ByteSize(bytes: Limits.bodyBytes))",
                        advice: server.keyCommand("import", "FILE", because: "has no limit")),
                    .dataWrong)
            }
        }
        return body
    }
}
