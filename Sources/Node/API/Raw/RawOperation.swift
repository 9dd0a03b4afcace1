/// The operations in the JSON bodies of the raw space, either alone or as elements of `ops`.
internal import Base
internal import Commands
internal import Raw

enum RawOperation: String, CaseIterable {
    case get
    case put
    case delete
    case compareAndSwap = "cas"
    case scan
    case deleteRange = "delete_range"
    case touch
    case increment

    /// The supported fields, without `op`.
    var names: FieldNames {
        switch self {
        case .get: FieldNames(.key, .keyBase64)
        case .put:
            FieldNames(
                .key, .keyBase64, .value, .valueBase64, .valueJSON, .timeToLive, .ifEntityTag,
                .ifAbsent,
                .returnPrevious)
        case .delete: FieldNames(.key, .keyBase64, .ifEntityTag, .returnPrevious)
        case .compareAndSwap:
            FieldNames(
                .key, .keyBase64, .previousValue, .previousValueBase64, .previousAbsent, .value,
                .valueBase64, .valueJSON, .delete, .timeToLive)
        case .scan: Fields.scanNames
        case .deleteRange: Fields.boundNames.union(FieldNames(.all, .dryRun))
        case .touch: FieldNames(.key, .keyBase64, .timeToLive, .persist, .ifEntityTag)
        case .increment: FieldNames(.key, .keyBase64, .delta, .timeToLive)
        }
    }

    private static let allNames: FieldNames = allCases.reduce(FieldNames(.operation)) {
        $0.union($1.names)
    }

    // MARK: A batch

    /// Reads `{"ops":[…]}`, whose operations are executed in order and independently. An error in
    /// one refuses the whole request before anything is executed.
    static func batch(_ body: JSONValue, _ fields: Fields) throws(Problem) -> CommandRequest {
        var operations: JSONValue?
        try body.forEachMember { (_, value) throws(Problem) in operations = value }
        guard let operations, operations.kind == .array else {
            throw fields.mistake(
                .invalidArgument, .operations, "Required: an array of operations.")
        }
        guard operations.count <= Limits.operationsPerBatch else { throw tooMany(operations.count) }
        var commands: [Command] = []
        var items: [RawItem] = []
        commands.reserveCapacity(operations.count)
        items.reserveCapacity(operations.count)
        var alteredTags: [Fingerprint] = []
        var element = Fields(.body)
        try operations.forEachElement { (value) throws(Problem) in
            try element.read(value, at: .operation(commands.count), allowed: allNames)
            let (command, item) = try single(element)
            commands.append(command)
            items.append(item)
            alteredTags += try element.alteredTags()
        }
        guard !commands.isEmpty else {
            throw fields.mistake(.invalidArgument, .operations, "Needs at least one operation.")
        }
        var answer = AnswerFormat(.batch(items))
        answer.alteredTags = alteredTags
        return CommandRequest(commands: commands, answer: answer)
    }

    private static func tooMany(_ count: Int) -> Problem {
        var problem = Problem.mistake(
            .requestTooLarge, at: "/ops",
            "A batch has at most \(Limits.operationsPerBatch) operations; this one has \(count).")
        problem.limit = Limits.operationsPerBatch
        problem.actual = count
        return problem
    }

    /// Names of the operations in other databases. The most similar known name to `set` would be
    /// `get`.
    private static let namesElsewhere: [String: Self] = [
        "set": .put, "insert": .put, "read": .get, "del": .delete, "remove": .delete,
        "incr": .increment, "add": .increment, "expire": .touch,
    ]

    private static let words = WordTable(allCases, text: \.rawValue)

    private static func single(_ fields: Fields) throws(Problem) -> (Command, RawItem) {
        let named = try fields.text(.operation) { words[$0] }
        guard let operation = named ?? nil else {
            let known = allCases.map(\.rawValue)
            let given = try fields.text(.operation) {
                String(decoding: $0.prefix(64), as: UTF8.self)
            }
            let nearest = given.flatMap {
                namesElsewhere[$0]?.rawValue ?? NearestName.find($0, among: known)
            }
            throw fields.mistake(
                .invalidArgument, .operation,
                "Must be one of \(known.joined(separator: ", "))."
                    + (nearest.map { " Did you mean \($0)?" } ?? ""))
        }
        try fields.allowOnly(
            operation.names.union(FieldNames(.operation)), with: "op \(operation.rawValue)")
        return try operation.read(fields)
    }

    // MARK: The objects

    func read(_ fields: Fields) throws(Problem) -> (Command, RawItem) {
        switch self {
        case .get:
            let key = try fields.key()
            return (.raw(.get(key)), .entry(key))
        case .put:
            let put = try Self.put(fields)
            return (.raw(.put(put)), .written(put))
        case .delete:
            let delete = RawDelete(
                key: try fields.key(), condition: try fields.condition(),
                returnPrevious: try fields.flag(.returnPrevious) ?? false)
            return (.raw(.delete(delete)), .deleted(delete.key))
        case .compareAndSwap:
            let swap = try Self.compareAndSwap(fields)
            return (.raw(.compareAndSwap(swap)), .swapped(swap))
        case .scan:
            let (scan, cursor) = try fields.scan()
            return (.raw(.scan(scan)), .page(cursor))
        case .deleteRange:
            let range = try fields.boundsOfDeletion()
            return (
                .raw(.deleteRange(range, dryRun: try fields.flag(.dryRun) ?? false)), .rangeDeleted
            )
        case .touch: return (.raw(.touch(try Self.touch(fields))), .touched)
        case .increment:
            let increment = RawIncrement(
                key: try fields.key(), delta: try fields.signedInteger(.delta) ?? 1,
                timeToLive: try fields.timeToLive())
            return (.raw(.increment(increment)), .incremented)
        }
    }

    static func put(_ fields: Fields) throws(Problem) -> RawPut {
        RawPut(
            key: try fields.key(), value: try fields.value(),
            timeToLive: try fields.timeToLive(), condition: try fields.condition(),
            returnPrevious: try fields.flag(.returnPrevious) ?? false)
    }

    private static func touch(_ fields: Fields) throws(Problem) -> RawTouch {
        RawTouch(
            key: try fields.key(), timeToLive: try fields.timeToLiveOrPersist(),
            condition: try fields.condition())
    }

    private static func compareAndSwap(_ fields: Fields) throws(Problem) -> RawCompareAndSwap {
        let key = try fields.key()
        let previous = try fields.optionalValue(.previousValue)
        let mustBeAbsent = try fields.flag(.previousAbsent) ?? false
        guard (previous != nil) != mustBeAbsent else {
            throw fields.mistake(
                .invalidArgument, .previousValue,
                "Give what must be there: previous_value (or previous_value_base64), "
                    + "or \"previous_absent\":true, and not both.")
        }
        let timeToLive = try fields.timeToLive()
        let value = try fields.optionalValue(.value)
        let isDeletion = try fields.flag(.delete) ?? false
        guard (value != nil) != isDeletion else {
            throw fields.mistake(
                .invalidArgument, .value,
                "Give what to put in its place: value (or value_base64), or \"delete\":true, "
                    + "and not both.")
        }
        guard let value else {
            guard timeToLive == nil else {
                throw fields.mistake(
                    .invalidArgument, .timeToLive, "Does not go with \"delete\":true.")
            }
            return RawCompareAndSwap(key: key, expected: previous, replacement: .delete)
        }
        return RawCompareAndSwap(
            key: key, expected: previous, replacement: .put(value, timeToLive: timeToLive))
    }
}
