/// Reads patches and comparisons of members, and explains their failures.
internal import Base
internal import Commands
internal import JSONPatches
internal import Replication
internal import Transactions

extension Request {
    private static let mergeType = Bytes("application/merge-patch+json".utf8)
    private static let stepsType = Bytes("application/json-patch+json".utf8)

    /// Reads the body of `PATCH /v1/kv/{key}`.
    func patch() throws(Problem) -> Patch {
        let named: Patch.Kind? =
            hasType(Self.mergeType) ? .merge : hasType(Self.stepsType) ? .steps : nil
        guard named != nil || hasType(Router.jsonType) else {
            let types = [Self.mergeType, Self.stepsType, Router.jsonType]
                .map { String(decoding: $0, as: UTF8.self) }.joined(separator: ", ")
            var problem = Problem.mistake(
                .unsupportedMediaType, at: HeaderName.contentType.rawValue,
                "Must be one of \(types) (curl: --json DATA).")
            problem.acceptPatch = types
            throw problem
        }
        guard body?.isEmpty == false else {
            throw Problem(.bodyRequired, "The body is the patch. Send a JSON object or array.")
        }
        var text = try Router.valueBody(self)
        if text.starts(with: JSONValue.byteOrderMark) {
            text.removeFirst(JSONValue.byteOrderMark.count)
        }
        guard let kind = named ?? Patch.kind(ofJSON: text) else {
            throw .mistake(
                .invalidArgument, at: "body",
                "Must be an object with the members to change, or an array of steps.")
        }
        // A client that names the type of a merge patch means an object as its members.
        let isDeliberate = named == .merge && Patch.kind(ofJSON: text) == .merge
        return try Patch(kind, text, in: "", checksIntent: !isDeliberate)
    }
}

extension Fields {
    static let patchOptions = FieldNames(.create, .timeToLive, .returnEntry, .returnPrevious)
    static let valueNames = FieldNames(.value, .valueBase64, .valueJSON)

    /// Adds the options, which are parameters or fields.
    func write(_ patch: Patch, to key: Key) throws(Problem) -> Transaction.Operation {
        var write = PatchWrite(key, patch)
        write.creates = try flag(.create) ?? false
        write.timeToLive = try timeToLive()
        guard write.timeToLive == nil || write.creates else {
            throw mistake(
                .invalidArgument, .timeToLive,
                "Applies only to a key that the patch creates, so it needs create. A patch keeps "
                    + "the expiry of its value; to change that, add the operation touch in /v1/txn."
            )
        }
        write.returnsEntry = try flag(.returnEntry) ?? false
        write.returnsPrevious = try flag(.returnPrevious) ?? false
        return .patch(write)
    }

    /// Reads the value of a `merge` or a `patch`.
    func patch(_ kind: Patch.Kind) throws(Problem) -> Patch {
        try Patch(kind, value(), in: place.pointer(to: givenValue.text))
    }

    /// Reads an element of `compare` that has `path`, `op` or `value_json`.
    func memberTest() throws(Problem) -> MemberTest {
        guard let path = try text(.path, { Bytes($0) }) else {
            throw mistake(
                .invalidArgument, .path,
                "Required with op and value_json: a JSON Pointer such as /left, or \"\" for the "
                    + "whole value.")
        }
        try allowOnly(
            [Self.valueNames, FieldNames(.key, .keyBase64, .path, .operation)], with: "path")
        let word = try text(.operation) { String(decoding: $0.prefix(64), as: UTF8.self) }
        let value = try optionalValue(.value)
        do {
            return try MemberTest(path: path, operation: word ?? "", value: value)
        } catch {
            let name = [FieldName.path, .operation].first { $0.text == error.field } ?? givenValue
            throw mistake(error.isTooLarge ? .patchTooLarge : .invalidArgument, name, error.detail)
        }
    }

    private var givenValue: FieldName {
        names.intersection(Self.valueNames).names.first ?? .valueJSON
    }
}

extension Patch {
    /// - Parameter pointer: the place of the patch in the body.
    fileprivate init(
        _ kind: Kind, _ text: Bytes, in pointer: @autoclosure () -> String,
        checksIntent: Bool = true
    ) throws(Problem) {
        do {
            try self.init(kind, text)
            if checksIntent { try checkIntent() }
        } catch {
            throw Problem(error, in: pointer())
        }
    }
}

extension Problem {
    /// - Parameter pointer: the place of the patch in the body.
    fileprivate init(_ mistake: PatchMistake, in pointer: String) {
        let parts = [pointer, mistake.step.map { String($0) }, mistake.field].compactMap(\.self)
        self = .mistake(
            mistake.isTooLarge ? .patchTooLarge : .invalidArgument,
            at: parts == [""] ? "body" : parts.joined(separator: "/"), mistake.detail)
        self.step = mistake.step
    }

    init(_ failure: PatchFailure, key: Key?) {
        let code: ProblemCode =
            switch failure.reason {
            case .notJSON: .notJSON
            case .testFailed, .pathMissing, .wrongType: .patchFailed
            case .numberOverflow: .numberOverflow
            case .valueTooLarge, .tooDeep, .tooMuchWork, .commitTooLarge: .patchTooLarge
            case .unwanted: .deadlineExceeded
            }
        self.init(code, failure.detail)
        self.key = key?.bytes
        self.step = failure.step
    }
}
