/// The routes of the versioned space. Every request is a transaction: a conditional PUT compares
/// one version and puts one key.
internal import Base
internal import Commands
internal import Transactions

extension CommandRequest {
    /// Reads the parameters and header fields that the versioned routes have in common.
    mutating func takeVersionedOptions(
        _ route: Route, _ request: Request, _ fields: Fields, _ preconditions: Preconditions
    ) throws(Problem) {
        if fields.isStep(on: route) || route == .scan && cursor?.transaction != nil {
            try becomeStep(request, fields)
        }
        // Hot path: the other methods only get, put and delete.
        if request.method == .post || request.method == .patch { noteNeeds() }
        answer.alteredVersions = preconditions.ifMatch?.alteredVersions ?? []
        try identify(by: request)
        answer.isPretty = try fields.isPretty()
        answer.encoding = try fields.encoding()
        if route == .batch { try readBatch(at: fields.asOf(), fields) }
        try takeReplicaOptions(fields)
        if route == .scan { keepScanOnReplicas(fields) }
    }
}

extension Router {
    static func versionedPreconditions(
        _ route: Route, _ request: Request
    ) throws(Problem) -> Preconditions {
        let preconditions = try Preconditions(request.headers)
        guard preconditions.isEmpty || route == .value || route == .entry else {
            throw .mistake(
                .invalidArgument, at: HeaderName.ifMatch.rawValue,
                "Conditions in header fields go with one key; put them into compare of /v1/txn.")
        }
        return preconditions
    }

    private static func alone(
        _ operation: Transaction.Operation, _ answer: VersionedAnswer,
        comparisons: [Transaction.Comparison] = [], at asOf: Transaction.AsOf = .latest,
        use: VersionUse.Kind = .named
    ) -> CommandRequest {
        let transaction = Transaction(
            comparisons: comparisons, then: [operation], asOf: asOf, use: use)
        return CommandRequest(
            commands: [.transaction(transaction)], answer: AnswerFormat(.versioned(answer)))
    }

    // MARK: One key

    func value(
        _ request: Request, _ fields: Fields, _ tail: ArraySlice<UInt8>,
        _ preconditions: Preconditions
    ) throws(Problem) -> CommandRequest {
        let key = try Self.pathKey(tail)
        if try fields.flag(.stateLock) == true || fields.names.contains(.stateLockID) {
            return try Self.stateLockStep(request, fields, key, preconditions)
        }
        switch request.method {
        case .put:
            try request.refuseForm()
            let put = Transaction.Operation.put(
                key, try Self.valueBody(request), timeToLive: try fields.timeToLive(),
                returnPrevious: try fields.flag(.returnPrevious) ?? false)
            return Self.write(put, preconditions.comparisons(of: key))
        case .delete:
            return try Self.delete(key, fields, preconditions.comparisons(of: key))
        case .patch:
            let patch = try fields.write(request.patch(), to: key)
            return Self.write(patch, preconditions.comparisons(of: key))
        case .post: return try Self.insert(request, fields, under: key, tail)
        case .get, .head, .options, .other:
            let answer: VersionedAnswer =
                fields.names.contains(.type)
                ? .typedValue(try TypedValue(request, fields, preconditions))
                : .value(preconditions)
            return Self.alone(.get(key), answer, at: try fields.asOf())
        }
    }

    static func write(
        _ operation: Transaction.Operation, _ comparisons: [Transaction.Comparison]
    ) -> CommandRequest {
        let isPut = operation.traits.label == .put
        let isCreation = isPut && comparisons.contains { $0.expectation == .absent }
        return alone(operation, .written(isCreation: isCreation), comparisons: comparisons)
    }

    func entry(
        _ request: Request, _ fields: Fields, _ preconditions: Preconditions
    ) throws(Problem) -> CommandRequest {
        switch request.method {
        case .put:
            return try alone(.put, request, preconditions)
        case .delete:
            let key = try fields.key()
            return try Self.delete(key, fields, Self.comparisons(of: key, fields, preconditions))
        case .get, .head, .post, .options, .patch, .other:
            guard preconditions.isEmpty else {
                let name: HeaderName = preconditions.ifMatch == nil ? .ifNoneMatch : .ifMatch
                throw .mistake(
                    .invalidArgument, at: name.rawValue,
                    "Does not go with GET /v1/entry; /v1/kv/{key} takes it.")
            }
            return Self.alone(.get(try fields.key()), .entry, at: try fields.asOf())
        }
    }

    /// A condition stands in the header or in the fields, not in both.
    private static func comparisons(
        of key: Key, _ fields: Fields, _ preconditions: Preconditions
    ) throws(Problem) -> [Transaction.Comparison] {
        let named = try fields.versionConditions(on: key)
        if preconditions.isEmpty { return named }
        guard named.isEmpty else {
            throw fields.mistake(
                .invalidArgument, fields.names.contains(.ifAbsent) ? .ifAbsent : .ifVersion,
                "Give if_version or if_absent, or the header field, not both.")
        }
        return preconditions.comparisons(of: key)
    }

    /// An operation that has a path of its own, with the same fields as in a batch.
    func alone(
        _ operation: VersionedOperation, _ request: Request,
        _ preconditions: Preconditions = Preconditions()
    ) throws(Problem) -> CommandRequest {
        try Self.readBody(request, allowed: operation.namesAlone) { (_, fields) throws(Problem) in
            let read = try operation.read(fields)
            guard let key = read.key else { return Self.alone(read, .rangeDeleted) }
            return Self.write(read, try Self.comparisons(of: key, fields, preconditions))
        }
    }

    // MARK: Many keys

    func scan(_ request: Request, _ fields: Fields) throws(Problem) -> CommandRequest {
        let (scan, cursor) = try fields.scan(ofVersions: true)
        let asOf = try fields.asOf(continuing: cursor.version)
        let use: VersionUse.Kind =
            !fields.names.contains(.at) && cursor.version != nil ? .page : .named
        if try fields.flag(.stream) == true {
            guard !fields.names.contains(.limit) else {
                throw fields.mistake(
                    .invalidArgument, .limit,
                    "A stream has the whole range. Leave out limit, or stream for one page.")
            }
            let page = Transaction.Scan(cursor.scan(limit: Limits.entriesPerPage))
            return Self.alone(.scan(page), .stream(cursor), at: asOf, use: use)
        }
        let isLines = request.headers.prefers(.ndjson)
        return Self.alone(
            .scan(Transaction.Scan(scan)), isLines ? .lines(cursor) : .page(cursor), at: asOf,
            use: use)
    }

    func count(_ fields: Fields) throws(Problem) -> CommandRequest {
        Self.alone(.count(try fields.bounds()?.range ?? .all), .count, at: try fields.asOf())
    }

    func version(_ fields: Fields) throws(Problem) -> CommandRequest {
        CommandRequest(
            commands: [.transaction(Transaction(then: [], asOf: try fields.pastState()))],
            answer: AnswerFormat(.versioned(.version)))
    }

    /// Operations that are independent of each other, in order.
    func batch(_ request: Request) throws(Problem) -> CommandRequest {
        try Self.readBody(request, allowed: FieldNames(.operations)) {
            (_, fields) throws(Problem) in
            var commands: [Command] = []
            try Self.forEachOperation(of: .operations, fields, inTransaction: false) {
                (operation, fields) throws(Problem) in
                let comparisons =
                    try fields.hasCondition ? fields.versionConditions(of: operation) : []
                var transaction = Transaction(comparisons: comparisons, then: [operation])
                transaction.requireTimestamp()
                commands.append(.transaction(transaction))
            }
            guard !commands.isEmpty else {
                throw fields.mistake(
                    .invalidArgument, .operations, "Needs at least one operation.")
            }
            return CommandRequest(commands: commands, answer: AnswerFormat(.versioned(.batch)))
        }
    }

    func transaction(_ request: Request) throws(Problem) -> CommandRequest {
        try Self.readBody(request, allowed: FieldNames(.compare, .then, .otherwise)) {
            (_, fields) throws(Problem) in
            var transaction = Transaction(
                comparisons: try Self.compare(fields, takesRanges: true), then: [])
            try Self.forEachOperation(of: .then, fields, inTransaction: true) {
                (operation, _) in transaction.append(operation)
            }
            try Self.forEachOperation(of: .otherwise, fields, inTransaction: true) {
                (operation, _) in transaction.append(otherwise: operation)
            }
            guard transaction != Transaction(then: []) else {
                throw fields.mistake(
                    .invalidArgument, .then,
                    "Required: at least one element in compare, then or otherwise.")
            }
            try transaction.checkSearches()
            transaction.requireTimestamp()
            return CommandRequest(
                commands: [.transaction(transaction)],
                answer: AnswerFormat(.versioned(.transaction)))
        }
    }

    /// What became of a request whose response was lost.
    func outcome(_ id: ArraySlice<UInt8>) throws(Problem) -> CommandRequest {
        let identity = try TransactionIdentity(id: id)
        if let open = OpenID(anchor: identity.anchor, name: identity.name) {
            var call = OpenCall(.status, open)
            call.wait = .zero
            return CommandRequest(call)
        }
        let question = Transaction(then: [], identity: identity)
        return CommandRequest(
            commands: [.transaction(question)], answer: AnswerFormat(.versioned(.outcome)))
    }

    /// The writes of an optimistic transaction, with what its client has read.
    /// - Parameter open: the commit to whose transaction the body adds. It may then lack any field.
    func commit(_ request: Request, of open: OpenCall? = nil) throws(Problem) -> CommandRequest {
        let isOpen = open != nil
        let reads = FieldNames(.readVersion, .readKeys, .readRanges)
        let allowed = reads.union(
            isOpen ? FieldNames(.operations, .compare, .checkWrites) : FieldNames(.operations))
        return try Self.readBody(request, allowed: allowed) { (_, fields) throws(Problem) in
            let version = try fields.timestamp(.readVersion)
            guard version != nil || isOpen && fields.names.isDisjoint(with: reads) else {
                throw fields.mistake(
                    .invalidArgument, .readVersion,
                    "Required: the version at which you have read, as in GET /v1/version.")
            }
            var readSet = Transaction.ReadSet(version: version ?? .zero)
            var (writes, creations): ([Transaction.Operation], Set<Int>) = ([], [])
            try Self.forEachOperation(
                of: .operations, fields, inTransaction: true, isOpen: isOpen
            ) {
                (operation, element) throws(Problem) in
                try element.refuseAllButWrites(operation)
                guard !element.names.contains(.lock) else {
                    throw element.mistake(
                        .unknownField, .lock, "Only a step locks keys. Leave it out of the commit.")
                }
                if isOpen, try element.flag(.mustBeAbsent) == true {
                    creations.insert(writes.count)
                }
                writes.append(operation)
            }
            guard !writes.isEmpty || isOpen else {
                throw fields.mistake(
                    .invalidArgument, .operations, "Needs at least one put, delete or delete_range."
                )
            }
            var element = Fields(.body)
            try fields.forEachElement(of: .readKeys) { (value, index) throws(Problem) in
                try element.read(
                    value, at: .element(.readKeys, index), allowed: FieldNames(.key, .keyBase64))
                readSet.keys.append(try element.key())
            }
            try fields.forEachElement(of: .readRanges) {
                (value, index) throws(Problem) in
                try element.read(
                    value, at: .element(.readRanges, index), allowed: Fields.boundNames)
                readSet.ranges.append(try element.bounds()?.range ?? .all)
            }
            var commit = Transaction(then: writes, readSet: version == nil ? nil : readSet)
            commit.comparisons = try Self.compare(fields)
            if var call = open {
                (call.work, call.creations) = (commit, creations)
                call.checksWrites = try fields.flag(.checkWrites) ?? true
                return CommandRequest(call)
            }
            return CommandRequest(
                commands: [.transaction(commit)], answer: AnswerFormat(.versioned(.committed)))
        }
    }

    static func compare(_ fields: Fields, takesRanges: Bool = false) throws(Problem)
        -> [Transaction.Comparison]
    {
        try fields.refuseLostCondition(.compare)
        guard fields.names.contains(.compare) else { return [] }
        var comparisons: [Transaction.Comparison] = []
        var element = Fields(.body)
        try fields.forEachElement(of: .compare) { (value, index) throws(Problem) in
            try element.read(value, at: .element(.compare, index), allowed: Fields.comparisonNames)
            let isOfKey = element.names.isDisjoint(with: Fields.rowNames)
            guard isOfKey || takesRanges else { throw element.misplacedRows }
            comparisons.append(try isOfKey ? element.comparison() : element.rangeComparison())
        }
        return comparisons
    }

    private static func forEachOperation(
        of name: FieldName, _ fields: Fields, inTransaction: Bool,
        isOpen: Bool = false, _ take: (Transaction.Operation, Fields) throws(Problem) -> Void
    ) throws(Problem) {
        var element = Fields(.body)
        var unnamed = VersionedOperation.openNames
        unnamed.insert(.cursor)
        try fields.forEachElement(of: name) { (value, index) throws(Problem) in
            try element.read(
                value, at: .element(name, index), allowed: VersionedOperation.allNames,
                unnamed: unnamed)
            let read = element
            try take(
                VersionedOperation.read(read, inTransaction: inTransaction, isOpen: isOpen).1, read)
        }
    }
}

extension Fields {
    func forEachElement(
        of name: FieldName, _ take: (JSONValue, Int) throws(Problem) -> Void
    ) throws(Problem) {
        guard let list = json(name) else { return }
        guard list.kind == .array else {
            throw mistake(.invalidArgument, name, "Must be an array.")
        }
        guard list.count <= Limits.operationsPerBatch else {
            var problem = Problem.mistake(
                .requestTooLarge, at: "/\(name.text)",
                "Has at most \(Limits.operationsPerBatch) elements; this one has \(list.count). "
                    + "Nothing was written. "
                    + (name == .readKeys
                        ? "Name neighbouring keys as one element of read_ranges."
                        : "Divide the work into several requests, which commit separately."))
            problem.limit = Limits.operationsPerBatch
            problem.actual = list.count
            throw problem
        }
        var index = 0
        try list.forEachElement { (value) throws(Problem) in
            try take(value, index)
            index += 1
        }
    }
}

extension Fields {
    private static let stepNames = FieldNames(.transaction, .wait, .lock)

    /// Whether the parameters make the request a step of an open transaction. The requests that
    /// begin and commit one have a `wait_seconds` of their own.
    func isStep(on route: Route) -> Bool {
        !names.isDisjoint(with: Self.stepNames) && route != .begin && route != .commitOpen
    }

    /// The state that a read is to see.
    /// - Parameter pinned: the version in the cursor, which only `at=latest` gives up.
    func asOf(continuing pinned: Timestamp? = nil) throws(Problem) -> Transaction.AsOf {
        guard names.contains(.at) else { return pinned.map { .version($0) } ?? .latest }
        guard try text(.at, { $0.elementsEqual("latest".utf8) }) == false,
            let version = try timestamp(.at)
        else { return .latest }
        guard pinned ?? version == version else {
            throw mistake(
                .cursorMismatch, .at,
                "Differs from the version of the cursor. Leave it out, or continue at the newest "
                    + "version with latest.")
        }
        return .version(version)
    }

    /// The state at `time`, or `age_seconds` ago.
    fileprivate func pastState() throws(Problem) -> Transaction.AsOf {
        let age = try integer(.age, in: 0...Limits.timeToLiveSecondsMax)
        guard let time = try time() else { return age.map { .age(seconds: $0) } ?? .latest }
        guard age == nil else {
            throw mistake(.invalidArgument, .age, "Give time or age_seconds, not both.")
        }
        return .time(time)
    }

    /// `time`, of which a query turns the plus sign of an offset into a space.
    func time(_ name: FieldName = .time) throws(Problem) -> WallTime? {
        guard var text = try text(name, { Bytes($0) }) else { return nil }
        let countBeforeOffset = 19
        if place == .query, let sign = text.dropFirst(countBeforeOffset).firstIndex(of: 0x20) {
            text[sign] = UInt8(ascii: "+")
        }
        do {
            return try WallTime(rfc3339: text)
        } catch {
            throw mistake(
                .invalidArgument, name,
                "Must be a time with its zone, such as 2026-12-24T18:00:00Z."
                    + (UInt64(decimal: text) == nil
                        ? "" : " A number has no unit; date -u -d @SECONDS +%FT%TZ converts one."))
        }
    }
}
