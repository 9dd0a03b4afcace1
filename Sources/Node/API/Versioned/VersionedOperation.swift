/// The operations of the versioned space's JSON bodies: alone, in a batch, or in a transaction.
internal import Base
internal import JSONPatches
internal import Raw
internal import Transactions

enum VersionedOperation: String, CaseIterable {
    case get
    case put
    case delete
    case scan
    case count
    case deleteRange = "delete_range"
    case touch
    case increment
    case merge, patch, insert

    // The sets of the frequent operations are built once, not for each element of a body.
    private static let keyNames = FieldNames(.key, .keyBase64)
    private static let putNames = keyNames.union(
        FieldNames(.value, .valueBase64, .valueJSON, .timeToLive, .returnPrevious))
    private static let deleteNames = keyNames.union(FieldNames(.returnPrevious))
    private static let conditionNames = FieldNames(.ifVersion, .ifAbsent)

    /// The fields of its object, less `op`.
    private var names: FieldNames {
        switch self {
        case .get: Self.keyNames
        case .put: Self.putNames
        case .delete: Self.deleteNames
        case .scan: Fields.scanNames.subtracting(FieldNames(.cursor))
        case .count: Fields.boundNames
        case .deleteRange: Fields.boundNames.union(FieldNames(.all, .dryRun))
        case .touch: Self.keyNames.union(FieldNames(.timeToLive, .persist))
        case .increment: Self.keyNames.union(FieldNames(.delta, .timeToLive))
        case .merge, .patch: Self.keyNames.union(Fields.valueNames).union(Fields.patchOptions)
        case .insert: Fields.valueNames.union(FieldNames(.prefix, .prefixBase64, .timeToLive))
        }
    }

    /// Conditions on the one key that a write changes. In a transaction `compare` has them.
    private var conditionNames: FieldNames {
        switch self {
        case .put, .delete, .touch, .increment, .merge, .patch: Self.conditionNames
        case .get, .scan, .count, .deleteRange, .insert: []
        }
    }

    /// With the conditions that an operation may have outside of a transaction.
    var namesAlone: FieldNames { names.union(conditionNames) }

    static let allNames: FieldNames = allCases.reduce(FieldNames(.operation, .matching)) {
        $0.union($1.namesAlone)
    }

    /// The further fields in an open transaction. Other requests accept their nulls, because all
    /// operations have one schema, and some clients send each of its fields.
    static let openNames = FieldNames(.lock, .lockMode, .keep, .mustBeAbsent)

    /// What other stores call them.
    private static let namesElsewhere: [String: Self] = [
        "set": .put, "update": .merge, "read": .get, "del": .delete, "remove": .delete,
        "incr": .increment, "add": .increment, "expire": .touch,
    ]

    private static let words = WordTable(allCases, text: \.rawValue)

    private static func unknownOperation(in fields: Fields) throws(Problem) -> Problem {
        let word = try fields.text(.operation) { String(decoding: $0.prefix(64), as: UTF8.self) }
        let known = allCases.map(\.rawValue).joined(separator: ", ")
        guard let word else {
            return fields.mistake(.invalidArgument, .operation, "Required: one of \(known).")
        }
        guard word != "unlock" else {
            return fields.mistake(
                .invalidArgument, .operation,
                "Is a step of an open transaction. Send it to /v1/batch?txn={txn_id}.")
        }
        let nearest =
            namesElsewhere[word.lowercased()]?.rawValue
            ?? NearestName.find(word, among: allCases.map(\.rawValue))
        return fields.mistake(
            .invalidArgument, .operation,
            "No operation is called so. "
                + (nearest.map { "Did you mean \($0)?" } ?? "Known: \(known)."))
    }

    /// An element of `ops`, `then` or `otherwise`.
    static func read(
        _ fields: Fields, inTransaction: Bool, isOpen: Bool = false
    ) throws(Problem) -> (VersionedOperation, Transaction.Operation) {
        guard let operation = try fields.text(.operation, { words[$0] }) ?? nil else {
            throw try unknownOperation(in: fields)
        }
        guard !fields.names.contains(.cursor) else {
            throw fields.mistake(
                .unknownField, .cursor,
                "A cursor continues its own snapshot, and an operation reads the newest state. "
                    + "Send it to GET /v1/scan?cursor=, or begin this scan at a key with start.")
        }
        if !fields.names.isDisjoint(with: Fields.rowNames),
            operation == .delete || operation == .merge || operation == .patch
        {
            guard !isOpen else { throw fields.misplacedRows }
            let kind: Patch.Kind? =
                operation == .delete ? nil : operation == .merge ? .merge : .steps
            return (operation, try fields.rowsWrite(kind))
        }
        let isConditional = !fields.names.isDisjoint(with: operation.conditionNames)
        guard !inTransaction || !isConditional else {
            throw fields.mistake(
                .unknownField, fields.names.intersection(operation.conditionNames).names[0],
                "Belongs into compare, as {\"key\":…,\"version\":…} or \"exists\":false.")
        }
        var allowed = operation.namesAlone
        allowed.insert(.operation)
        if isOpen, operation == .get { allowed.formUnion(FieldNames(.lock, .lockMode)) }
        if isOpen, operation == .put { allowed.formUnion(FieldNames(.mustBeAbsent, .lock)) }
        try fields.allowOnly(allowed, with: operation.description(fields.names, isOpen: isOpen))
        return (operation, try operation.read(fields))
    }

    /// Names the operation in the refusal of one of its fields.
    private func description(_ given: FieldNames, isOpen: Bool) -> String {
        isOpen || given.isDisjoint(with: Self.openNames)
            ? "op \(rawValue)"
            : "op \(rawValue) outside an open transaction. Leave it out, or send the operation to "
                + "/v1/batch?txn={txn_id}"
    }

    func read(_ fields: Fields) throws(Problem) -> Transaction.Operation {
        switch self {
        case .get: .get(try fields.key())
        case .put:
            .put(
                try fields.key(), try fields.value(), timeToLive: try fields.timeToLive(),
                returnPrevious: try fields.flag(.returnPrevious) ?? false)
        case .delete:
            .delete(
                try fields.key(), returnPrevious: try fields.flag(.returnPrevious) ?? false)
        case .scan: .scan(Transaction.Scan(try fields.scan().0))
        case .count: .count(try fields.bounds()?.range ?? .all)
        case .deleteRange:
            .deleteRange(
                try fields.boundsOfDeletion(), dryRun: try fields.flag(.dryRun) ?? false)
        case .merge: try fields.write(fields.patch(.merge), to: fields.key())
        case .patch: try fields.write(fields.patch(.steps), to: fields.key())
        case .insert: try fields.insert(fields.value(), under: fields.bound(.prefix))
        case .touch: .touch(try fields.key(), timeToLive: try fields.timeToLiveOrPersist())
        case .increment:
            .increment(
                try fields.key(), delta: try fields.signedInteger(.delta) ?? 1,
                timeToLive: try fields.timeToLive())
        }
    }
}

extension Transaction.Scan {
    init(_ scan: RawScan) {
        self.init(range: scan.range)
        reverse = scan.reverse
        limit = scan.limit
        keysOnly = scan.keysOnly
        delimiter = scan.delimiter
        prefixCount = scan.prefixCount
    }
}

// MARK: Conditions

extension Fields {
    /// Whether an operation has a condition, or a null that may be a lost one.
    // Hot path: every operation of a batch.
    @inline(__always)
    var hasCondition: Bool { names.contains(.ifAbsent) || names.union(nulls).contains(.ifVersion) }

    /// The conditions of an operation in a batch. An operation that can have no conditions ignores
    /// nulls in those fields.
    func versionConditions(
        of operation: Transaction.Operation
    ) throws(Problem) -> [Transaction.Comparison] {
        if case .insert = operation { return [] }
        guard operation.isWrite, let key = operation.key else { return [] }
        return try versionConditions(on: key)
    }

    /// `if_version` and `if_absent`.
    func versionConditions(on key: Key) throws(Problem) -> [Transaction.Comparison] {
        let isAbsent = try flag(.ifAbsent) ?? false
        let version = try text(.ifVersion) { Bytes($0) }
        guard let version else { return isAbsent ? [.init(key, .absent)] : [] }
        guard !isAbsent else {
            throw mistake(
                .invalidArgument, .ifAbsent, "Give if_version or if_absent, not both.")
        }
        if version.elementsEqual("*".utf8) { return [.init(key, .present)] }
        return [.init(key, .version(try timestamp(version, .ifVersion)))]
    }

    /// `at`, or another field that names a version.
    func timestamp(_ name: FieldName) throws(Problem) -> Timestamp? {
        guard let text = try text(name, { Bytes($0) }) else { return nil }
        return try timestamp(text, name)
    }

    private func timestamp(_ text: Bytes, _ name: FieldName) throws(Problem) -> Timestamp {
        if let number = UInt64(decimal: text) { return Timestamp(rawValue: number) }
        let isCondition = name == .ifVersion || name == .version && place != .body
        let advice =
            if !isCondition {
                " GET /v1/version?time=2026-12-24T18:00:00Z converts a time into a version, and "
                    + "GET /v1/version?age_seconds=300 an age."
            } else if EntityTagList(text[...])?.alteredVersions.isEmpty == false {
                " A proxy that compresses answers has probably added the rest: leave it out."
            } else {
                ""
            }
        throw mistake(
            .invalidArgument, name,
            "Must be a version as this service gives it: a decimal number, as a string." + advice)
    }

    /// An element of `ops` of a commit, whose response has no results.
    func refuseAllButWrites(_ operation: Transaction.Operation) throws(Problem) {
        switch operation {
        case .put(_, _, _, returnPrevious: false), .delete(_, returnPrevious: false),
            .deleteRange(_, dryRun: false):
            return
        case .put, .delete:
            throw mistake(
                .invalidArgument, .returnPrevious,
                "A commit returns its version only. Read the value before, with at.")
        case .changeRows: throw misplacedRows
        case .get, .scan, .count, .deleteRange, .increment, .touch, .undo, .configure,
            .expire, .inspect, .query, .unlock, .patch, .insert, .putExpiring:
            throw mistake(
                .invalidArgument, .operation,
                "A commit takes put, delete and delete_range. Read before it, with at, and put "
                    + "what you have computed.")
        }
    }

    /// An element of `compare`.
    func comparison() throws(Problem) -> Transaction.Comparison {
        let key = try key()
        guard names.isDisjoint(with: Self.memberNames) else {
            return .init(key, .member(try memberTest()))
        }
        var found: Transaction.Comparison.Expectation?
        var count = 0
        func add(_ expectation: Transaction.Comparison.Expectation) {
            found = expectation
            count += 1
        }
        if let exists = try flag(.exists) { add(exists ? .present : .absent) }
        if let version = try timestamp(.version) { add(.version(version)) }
        if let value = try optionalValue(.value) { add(.value(value)) }
        if let value = try optionalValue(.notEqual) { add(.otherValue(than: value)) }
        for (name, order) in Self.orders where names.contains(name) {
            if let bound = try signedInteger(name) { add(.number(order, bound)) }
        }
        guard let found, count == 1 else {
            throw mistake(
                .invalidArgument, .exists,
                "Give one of exists, version, value, not_equal, less, at_most, greater, at_least "
                    + "and path. Two conditions on one key are two elements of compare.")
        }
        return .init(key, found)
    }

    private static let orders: [(FieldName, Transaction.Comparison.Order)] = [
        (.less, .less), (.atMost, .atMost), (.greater, .greater), (.atLeast, .atLeast),
    ]

    private static let memberNames = FieldNames(.path, .operation, .valueJSON)

    static let comparisonNames = FieldNames(
        .key, .keyBase64, .exists, .version, .value, .valueBase64, .notEqual, .notEqualBase64,
        .less, .atMost, .greater, .atLeast, .path, .operation, .valueJSON
    ).union(rowNames)
}

extension Transaction.Comparison.Expectation {
    /// No value has version 0. As in etcd and Consul, it stands for a missing key.
    fileprivate static func version(_ version: Timestamp) -> Self {
        version == .zero ? .absent : .anyVersion(of: [version])
    }
}

extension Preconditions {
    /// `If-Match` and `If-None-Match` of a write to the versioned space, where a tag is a version.
    func comparisons(of key: Key) -> [Transaction.Comparison] {
        var comparisons: [Transaction.Comparison] = []
        switch ifMatch {
        case nil: break
        case .any: comparisons.append(.init(key, .present))
        case .tags(let tags):
            let versions = tags.filter { !$0.isWeak }.compactMap(\.version)
            comparisons.append(.init(key, .anyVersion(of: versions)))
        }
        switch ifNoneMatch {
        case nil: break
        case .any: comparisons.append(.init(key, .absent))
        case .tags(let tags):
            comparisons.append(.init(key, .noVersion(of: tags.compactMap(\.version))))
        }
        return comparisons
    }
}
