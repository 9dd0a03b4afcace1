/// The locks of Terraform's `http` backend, which can send no conditions.
/// See docs/applications/locks.md.
///
/// The lock of the key `K` is the key `K.lock`, whose value is the id of its holder. `K.lock.info`
/// has the holder's description. Each step is one transaction that compares the lock. History if
/// the write of a state did not: (1) a run hangs, (2) its lock is removed by force, and another run
/// writes the state, (3) the first one overwrites that.
package import Base
internal import Commands
internal import JSONBytes
internal import Transactions

package enum StateLockStep: Hashable, Sendable {
    case lock(id: Bytes)
    case write
    case unlock

    fileprivate static let lockSuffix = Bytes(".lock".utf8)
    fileprivate static let infoSuffix = Bytes(".info".utf8)
    /// The longest id. Terraform sends a UUID.
    fileprivate static let idBytesMax = 128

    func response(to outcome: TransactionOutcome, isPretty: Bool, requestID: Bytes) -> Response {
        if let problem = problem(after: outcome) { return Response(problem, requestID: requestID) }
        return .json(pretty: isPretty, requestID: requestID) { json in
            json.beginObject()
            json.member("version", quoted: outcome.version.rawValue)
            json.endObject()
        }
    }

    /// Why the step has failed; nil if it has not. Terraform repeats a request whose response is
    /// lost, so a lock that is already as requested is a success.
    private func problem(after outcome: TransactionOutcome) -> Problem? {
        guard outcome.mismatch != nil else { return nil }
        guard case .found(let lock)? = outcome.results.first else {
            guard self != .unlock else { return nil }
            return Problem(
                .stateLockConflict,
                "The state is not locked, so nothing was written. Its lock was removed, or "
                    + "lock_address is not its address followed by .lock?state_lock=true.")
        }
        guard self != .lock(id: lock.value) else { return nil }
        var problem = Problem(.stateLockConflict, ProblemCode.stateLockConflict.advice)
        problem.lockHolder = String(decoding: lock.value.prefix(Self.idBytesMax), as: UTF8.self)
        return problem
    }
}

extension Router {
    /// A PUT with `ID`, or a PUT or DELETE with `state_lock=true`.
    static func stateLockStep(
        _ request: Request, _ fields: Fields, _ key: Key, _ preconditions: Preconditions
    ) throws(Problem) -> CommandRequest {
        let name: FieldName = fields.names.contains(.stateLockID) ? .stateLockID : .stateLock
        try fields.allowOnly(FieldNames(name, .pretty, .encoding, .timeout), with: name.text)
        try request.refuseForm()
        guard preconditions.isEmpty else {
            throw fields.mistake(
                .invalidArgument, name,
                "Is a condition itself. Leave out If-Match and If-None-Match.")
        }
        if let id = try fields.bytes(.stateLockID) {
            let lock = try key.appending(StateLockStep.lockSuffix)
            return step(.write, on: lock, if: .value(id), [put(key, try valueBody(request))])
        }
        guard key.bytes.suffix(StateLockStep.lockSuffix.count) == StateLockStep.lockSuffix[...]
        else {
            throw fields.mistake(
                .invalidArgument, name,
                "Needs the key of a lock. Append .lock to that of the state.")
        }
        let info = try key.appending(StateLockStep.infoSuffix)
        guard request.method == .delete else {
            let body = try valueBody(request)
            let id = try lockID(in: body)
            return step(.lock(id: id), on: key, if: .absent, [put(key, id), put(info, body)])
        }
        // `terraform force-unlock` sends no body (hashicorp/terraform#28421).
        let body = request.body ?? []
        let deletes = [key, info].map { Transaction.Operation.delete($0, returnPrevious: false) }
        return step(
            .unlock, on: key, if: body.isEmpty ? .present : .value(try lockID(in: body)), deletes)
    }

    private static func step(
        _ step: StateLockStep, on lock: Key, if expectation: Transaction.Comparison.Expectation,
        _ writes: [Transaction.Operation]
    ) -> CommandRequest {
        var transaction = Transaction(comparisons: [.init(lock, expectation)], then: writes)
        transaction.otherwise = [.get(lock)]
        return CommandRequest(
            commands: [.transaction(transaction)],
            answer: AnswerFormat(.versioned(.stateLock(step))))
    }

    private static func put(_ key: Key, _ value: Bytes) -> Transaction.Operation {
        .put(key, value, timeToLive: nil, returnPrevious: false)
    }

    /// Bytes of the description of a lock. Real ones have a few hundred.
    private static let lockBodyBytesMax = 1 << 20

    private static func lockID(in body: Bytes) throws(Problem) -> Bytes {
        let invalid = Problem.mistake(
            .invalidArgument, at: Place.body.pointer(to: FieldName.stateLockID.text),
            "Required: a string of 1 to \(StateLockStep.idBytesMax) bytes, in a JSON object of at "
                + "most \(lockBodyBytesMax) bytes.")
        guard body.count <= lockBodyBytesMax else { throw invalid }
        return try JSONValue.read(body) { (object) throws(Problem) in
            guard object.kind == .object else { throw invalid }
            var id = Bytes()
            try object.forEachMember { (name, value) throws(Problem) in
                if FieldName(name) == .stateLockID, let text = value.text { id = Bytes(text) }
            }
            guard (1...StateLockStep.idBytesMax).contains(id.count) else { throw invalid }
            return id
        }
    }
}

extension Key {
    fileprivate func appending(_ suffix: Bytes) throws(Problem) -> Key {
        guard bytes.count + suffix.count <= Limits.keyBytes else {
            throw .keyTooLarge(bytes.count + suffix.count, at: FieldName.key.text)
        }
        return Key(bytes + suffix)
    }
}
