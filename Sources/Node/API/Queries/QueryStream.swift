/// The progress of `GET /v1/query`: one page after the other, at the version of the first.
///
/// The stream has only rows. A last line with a version or an error would count as a row in the
/// engines that read NDJSON, so a failure aborts the response, which they report.
internal import Base
package import Commands
internal import QueryEngine
internal import Transactions

package struct QueryStream: PagedStream {
    package let timeout: Duration
    private let format: AnswerFormat
    /// The next page; nil after the last one.
    private var step: QueryStep?
    private var version = Timestamp.zero
    private var unsent = ArraySlice<UInt8>()
    private var isInterrupted = false

    /// nil if the request does not ask for the stream of a query.
    package init?(_ request: CommandRequest, timeout: Duration) {
        guard case .versioned(.queryStream) = request.answer.lane else { return nil }
        self.timeout = timeout
        format = request.answer
        step = request.transaction?.query
    }

    package mutating func receive(_ outcome: Outcome) {
        guard case .transaction(let read) = outcome,
            case .queried(let result)? = read.results.first,
            let last = step, case .evaluate(let query, let format, let limit) = last.work
        else { return invariant(false, "the outcome of a query has its rows") }
        version = read.version
        unsent = result.page.bytes[...]
        let left = limit.map { $0 - result.page.rowCount }
        step = nil
        guard let next = result.next, left != 0 else { return }
        step = QueryStep(
            .evaluate(query, format, limit: left), over: KeyRange(start: next, end: last.range.end))
    }

    package mutating func interrupt() { isInterrupted = true }

    /// An aborted stream may end anywhere.
    package var isWithinLine: Bool { false }

    /// The reader threads write the rows, so the gateway has no work to overlap with a read.
    package var isReadingAhead: Bool { false }
    package func readAhead() -> CommandRequest? { nil }
    package func failAhead() {}

    package mutating func next() -> ScanStream.Step {
        if unsent.isEmpty, step == nil { return .complete([]) }
        if isInterrupted { return .interrupted([]) }
        if unsent.isEmpty, let step {
            unsent = []
            let read = Transaction(then: [.query(step)], asOf: .version(version))
            return .read(CommandRequest(commands: [.transaction(read)], answer: format))
        }
        let part = Bytes(unsent.prefix(Limits.scanPartBytes))
        unsent = unsent.dropFirst(part.count)
        return .part(part)
    }
}
