/// Limits the responses that a gateway encodes at once, and queues the rest for later turns.
///
/// The host's clock bounds a turn, but it cannot interrupt a step, and one step can end many
/// requests.
///
/// - Responses cost their bytes. Above `Limits.answerBytesPerTurn`, a large response waits. These
///   responses keep their order, and hold at most `Limits.unansweredBytes`.
/// - A response that is too large for any turn waits for a thread, in a queue of its own.
///
/// While work is queued, `nextDeadline` has passed, so that the host begins another turn at once.
package import Base
internal import DequeModule

package struct TurnBudget: Sendable {
    /// Bytes of keys, values and their escapes above which a thread encodes a response.
    package static let answerBytesInline = Limits.valueBytes + Limits.answerBytesPerTurn

    private let bytesMax: Int
    /// Bytes that may wait for the thread before the event loop encodes the response to a write
    /// itself, which holds back further requests. Reads leave most of this to writes.
    private var encodingBytesMax: Int { 4 * bytesMax }

    private var answerBytes = 0
    private var answers: Deque<(exchange: CommandExchange.Handle, byteCount: Int)> = []
    /// The sum of the bytes in `answers`.
    private var queuedBytes = 0
    /// The bytes of the responses that a thread has to encode.
    private var encodingBytes = 0

    /// When work was deferred last; the next turn is due from then on.
    private var deferredAt = Instant.origin

    package init(bytesMax: Int = Limits.unansweredBytes) { self.bytesMax = bytesMax }

    package var nextDeadline: Instant {
        answers.isEmpty ? .distantFuture : deferredAt
    }

    /// Renews all budgets.
    package mutating func endTurn() {
        answerBytes = 0
    }

    // MARK: Responses

    package mutating func spend(answerBytes: Int) { self.answerBytes += answerBytes }

    /// Deferred responses go first, even if this turn has budget left.
    package var canSendLargeAnswer: Bool {
        answers.isEmpty && answerBytes < Limits.answerBytesPerTurn
    }

    /// - Parameter byteCount: the bytes that the response does not share with others.
    package func canDeferAnswer(byteCount: Int) -> Bool {
        queuedBytes + byteCount <= bytesMax
    }

    package mutating func deferAnswer(
        of exchange: CommandExchange.Handle, byteCount: Int, at now: Instant
    ) {
        answers.append((exchange, byteCount))
        queuedBytes += byteCount
        deferredAt = now
    }

    /// The request whose response has waited longest; nil if there is none, or no budget.
    /// - Parameter isFirst: one response leaves in any case. History otherwise: (1) the queue is
    ///   full, (2) a refused read uses up each turn, and is repeated, (3) the queue never moves.
    package mutating func nextAnswer(at now: Instant, isFirst: Bool = false)
        -> CommandExchange.Handle?
    {
        guard isFirst || answerBytes < Limits.answerBytesPerTurn, let next = answers.popFirst()
        else {
            if !answers.isEmpty { deferredAt = now }
            return nil
        }
        queuedBytes -= next.byteCount
        return next.exchange
    }

    /// Returns false if too much waits for the thread. The last response may exceed the limit.
    package mutating func beginEncoding(byteCount: Int, isRepeatable: Bool) -> Bool {
        guard encodingBytes < (isRepeatable ? bytesMax : encodingBytesMax) else { return false }
        encodingBytes += byteCount
        return true
    }

    package mutating func endEncoding(byteCount: Int) { encodingBytes -= byteCount }
}
