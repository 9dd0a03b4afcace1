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
        let patch = try Patch(kind, text, in: "")
        guard named != nil || patch.shape != .singleStep else {
            throw .mistake(
                .invalidArgument, at: "body",
                "Is one step of a JSON Patch. Put [ ] around it. To set members with these names, "
                    + "send it as application/merge-patch+json.")
        }
        return patch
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
        _ kind: Kind, _ text: Bytes, in pointer: @autoclosure () -> String
    ) throws(Problem) {
        do {
            try self.init(kind, text)
        } catch {
            throw Problem(error, in: pointer())
        }
        let mistake: String
        switch shape {
        case .ordinary, .singleStep, .flawedStep, .replacement: return
        case .steps:
            mistake =
                "Is a list of steps, which a merge would store in place of the value. Send it as "
                + "the operation patch, or as application/json-patch+json."
        case .quoted:
            mistake =
                "Is a patch inside a string, which a merge would store in place of the value. "
                + "Send the JSON itself, without quotes around it."
        }
        throw .mistake(.invalidArgument, at: pointer().isEmpty ? "body" : pointer(), mistake)
    }
}

extension Transaction.Operation {
    /// What a patch does against the likely wish of its client; nil for any other operation.
    var hint: String? {
        guard case .patch(let write) = self else { return nil }
        switch write.patch.shape {
        case .replacement, .steps, .quoted:
            return "A merge patch that is no object replaces the whole value. Send an object to "
                + "change members."
        case .singleStep, .flawedStep:
            return "The merge patch has the form of a step, and sets members with its names. Send "
                + "steps in [ ], as a JSON Patch."
        case .ordinary where write.patch.namesDashMember:
            return "A path that ends with /- names a member \"-\" in append, increment, min and "
                + "max. To add an element, give append the path of the array itself, such as /tags."
        case .ordinary:
            guard write.timeToLive != nil, !write.creates else { return nil }
            return "ttl_seconds has no effect without create. A patch keeps the expiry of its "
                + "value, and touch changes it."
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
