/// The rows that a comparison or a write finds by a condition, and the writes that take steps.
internal import Base
internal import QuerySyntax

extension Client {
    /// The rows of a range for which conditions hold. The arguments are those of `query`.
    public struct Matching: Sendable {
        /// A node refuses the range of all keys, which an empty prefix may name by mistake.
        public var keys: Keys
        private let conditions: Bytes

        /// It needs a condition, so that a list that is empty by mistake never selects all rows.
        public init(
            _ keys: Keys, columns: String = "", where conditions: [Condition] = [],
            whereAny: [Condition]? = nil, invalidNull: Bool = false
        ) throws {
            guard whereAny?.isEmpty != true, !conditions.isEmpty || whereAny != nil else {
                throw MartletError(
                    argument: "Matching needs a condition, and whereAny must not be empty. For "
                        + "all rows of a range, use deleteRange or the comparison empty.")
            }
            let all = try conditions.map { try $0.text.get() }
            let alternatives = try whereAny?.map { try $0.text.get() } ?? []
            // Nothing is read here, so the conditions tell whether a space belongs to a name.
            let keepsSpaces = (all + alternatives).contains { $0.column.first == Client.space }
            var text = try QueryText(columns: Client.list(columns, keepsSpaces: keepsSpaces))
            (text.conditions, text.alternatives) = (all, alternatives)
            text.isInvalidNull = invalidNull
            self.keys = keys
            self.conditions = text.matchingOfTransaction
        }

        var fields: SentObject { keys.fields.with("matching", json: conditions) }
    }

    /// Sends a write by a condition that has a `limit`, and then follows its `next` to the end of
    /// the range. Each step is a transaction of its own, and is sent when the loop asks for it.
    ///
    /// The steps before an error have taken effect. To go on, set the `keys` of the `Matching` to
    /// the last `next`; after `outcome_unknown`, to that of the result of `repeat`.
    public func steps(of operation: Operation) -> WriteSteps {
        WriteSteps(client: self, operation: operation)
    }

    /// The results of the steps of a write. A step may change no row although another follows.
    /// Each iteration writes anew from the start of the range.
    public struct WriteSteps: AsyncSequence, Sendable {
        let client: Client
        let operation: Operation

        public func makeAsyncIterator() -> AsyncIterator {
            AsyncIterator(client: client.forCall(), operation: operation)
        }

        /// Sends all steps, and returns the number of rows that they have changed.
        @discardableResult
        public func total() async throws -> Int {
            var count = 0
            for try await step in self { count += try required(step.number) }
            return count
        }

        public struct AsyncIterator: AsyncIteratorProtocol {
            let client: Client
            /// The next step; nil after the last, and after an error.
            var operation: Operation?

            @concurrent public mutating func next() async throws -> Outcome.Result? {
                // A step whose outcome is unknown must not be sent again under a new name.
                guard var step = operation.take() else { return nil }
                guard step.rows != nil, step.hasLimit else {
                    throw MartletError(
                        argument: "steps(of:) takes a delete, merge or patch with matching and "
                            + "limit. Send any other operation with txn.")
                }
                let result = try required(try await client.txn(then: [step]).results.first)
                if let next = result.next {
                    step.rows?.keys = next
                    operation = step
                }
                return result
            }
        }
    }
}
