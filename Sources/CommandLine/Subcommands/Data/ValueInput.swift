/// The value of a write, from an argument or from standard input.
internal import Base
internal import CommandSupport
internal import Glibc
internal import Settings
internal import Terminal

struct ValueInput {
    /// The argument; nil or `-` for standard input.
    let value: String?
    let form: TextForm
    /// The words between `martlet` and the value, for advice.
    let command: String

    /// Returns the value, and the client that sends it.
    func read(for connection: ConnectionOptions, in space: KeyRoutes) throws(CommandFailure) -> (
        Bytes, NodeClient
    ) {
        // A time-out that the user sets also limits the reading of the input. The default one does
        // not, because a pipe may take any time.
        let early = connection.rules.hasTimeout ? try connection.connect(to: space) : nil
        let bytes = try payload(until: early?.deadline)
        if let early { return (bytes, early) }
        return (bytes, try connection.connect(to: space))
    }

    private func payload(
        until deadline: ContinuousClock.Instant?
    ) throws(CommandFailure) -> Bytes {
        if let value, value != "-" { return try form.bytes(value, "the value") }
        if value == nil, StandardStream.isInteractive(STDIN_FILENO) {
            writeLine(
                "Type the value, and Ctrl-D on a line of its own to end it.", to: STDERR_FILENO)
        }
        // In base64 and with line ends, a value of the largest size is no more than twice as long.
        let limit = form.base64 ? Limits.valueBytes * 2 : Limits.valueBytes
        switch readAll(STDIN_FILENO, limit: limit, until: deadline) {
        case .success(let bytes):
            guard form.base64 else { return bytes }
            let text = bytes.withoutLineEnds
            return try form.bytes(String(decoding: text, as: UTF8.self), "the value")
        case .failure(SystemError(number: EFBIG)):
            throw CommandFailure(
                Diagnosis(
                    .error, "value_too_large",
                    "the value is larger than \(ByteSize(bytes: Limits.valueBytes))",
                    advice: "split -b \(Limits.valueBytes) FILE   # and put each part"), .dataWrong)
        case .failure(SystemError(number: ETIMEDOUT)):
            throw CommandFailure(
                Diagnosis(
                    .error, "timeout", "standard input did not end in time; nothing is written",
                    advice: "--timeout 60s"), .tryAgain)
        case .failure(let error):
            throw CommandFailure(
                Diagnosis(
                    .error, "input_unreadable", "standard input: \(error.reason)",
                    advice: "martlet \(command) < FILE"),
                .dataWrong)
        }
    }
}
