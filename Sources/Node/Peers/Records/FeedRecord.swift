/// The steps of the change feed and their outcomes between stores; see `peers.proto`.
internal import Base
internal import Replication
internal import Transactions

enum FeedStepRecord {
    static func append(_ step: FeedStep, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch step {
            case .poll(let poll):
                bytes.appendField(1, range: poll.range)
                bytes.appendField(2, optionalVarint: poll.after?.rawValue)
                bytes.appendField(3, bool: poll.waits)
            case .changes(let query):
                bytes.appendField(1, range: query.range)
                bytes.appendField(4, position: query.from)
                bytes.appendField(5, varint: query.through.rawValue)
                bytes.appendField(6, bool: query.detail.hasValues)
                bytes.appendField(7, bool: query.detail.hasPrevious)
                bytes.appendField(8, varint: UInt64(query.byteLimit))
                bytes.appendField(9, bool: query.needsProgress)
                bytes.appendField(10, optionalVarint: query.indexedFrom?.rawValue)
            }
            bytes.appendField(11, bool: step.isForArchive)
        }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> FeedStep {
        var reader = reader
        let start = reader.offset
        var poll = FeedPoll(range: .all, after: nil, waits: false)
        var query = ChangeQuery(range: .all, from: .init(.zero), through: .zero, byteLimit: 0)
        (query.detail.hasValues, query.needsProgress) = (false, false)
        var from: ChangePosition?
        while let field = try reader.next() {
            switch field.number {
            case 1: poll.range = try reader.range(field)
            case 2: poll.after = Timestamp(rawValue: try reader.varint(field))
            case 3: poll.waits = try reader.bool(field)
            case 4: from = try reader.position(field)
            case 5: query.through = Timestamp(rawValue: try reader.varint(field))
            case 6: query.detail.hasValues = try reader.bool(field)
            case 7: query.detail.hasPrevious = try reader.bool(field)
            case 8: query.byteLimit = try reader.count(field)
            case 9: query.needsProgress = try reader.bool(field)
            case 10: query.indexedFrom = Timestamp(rawValue: try reader.varint(field))
            case 11: poll.isForArchive = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        guard !poll.range.isEmpty, query.byteLimit <= Limits.bytesPerPage, query.through < .newest
        else { throw DecodeError(expected: "a step of the feed within its limits", offset: start) }
        guard let from else { return .poll(poll) }
        (query.range, query.from) = (poll.range, from)
        query.detail.isForArchive = poll.isForArchive
        return .changes(query)
    }
}

enum FeedOutcomeRecord {
    static func append(_ outcome: FeedOutcome, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch outcome {
            case .news(let news):
                bytes.appendField(1, optionalVarint: news.version.rawValue)
                bytes.appendField(2, varint: news.quietThrough.rawValue)
                for range in news.ranges { bytes.appendField(3, range: range) }
                bytes.appendField(4, optionalVarint: news.indexedFrom?.rawValue)
                for bound in news.pauses.bounds { bytes.appendField(7, optionalVarint: bound) }
                bytes.appendField(8, varint: news.safePoint.rawValue)
            case .page(let page):
                for change in page.changes { bytes.appendMessage(5) { append(change, to: &$0) } }
                if let next = page.next { bytes.appendField(6, position: next) }
            }
        }
    }

    private static func append(_ change: Change, to bytes: inout Bytes) {
        bytes.appendField(1, position: change.position)
        bytes.appendField(2, varint: change.kind.rawValue)
        bytes.appendField(3, bytes: change.value)
        bytes.appendField(4, optionalVarint: change.expiresAt?.milliseconds)
        guard let previous = change.previous else { return }
        bytes.appendField(5, optionalVarint: previous.version.rawValue)
        bytes.appendField(6, bytes: previous.value)
        bytes.appendField(7, optionalVarint: previous.expiresAt?.milliseconds)
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> FeedOutcome {
        var reader = reader
        var version: Timestamp?
        var news = FeedNews(version: .zero, quietThrough: .zero, ranges: [])
        var page = ChangePage()
        while let field = try reader.next() {
            switch field.number {
            case 1: version = Timestamp(rawValue: try reader.varint(field))
            case 2: news.quietThrough = Timestamp(rawValue: try reader.varint(field))
            case 3: news.ranges.append(try reader.range(field))
            case 4: news.indexedFrom = Timestamp(rawValue: try reader.varint(field))
            case 5: page.changes.append(try change(reader.message(field)))
            case 6: page.next = try reader.position(field)
            case 7: news.pauses.bounds.append(try reader.varint(field))
            case 8: news.safePoint = Timestamp(rawValue: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
        guard let version else { return .page(page) }
        news.version = version
        return .news(news)
    }

    private static func change(_ reader: WireReader) throws(DecodeError) -> Change {
        var reader = reader
        let start = reader.offset
        var change = Change(.put, at: ChangePosition(.zero))
        var previous = VersionedValue(value: [], version: .zero)
        var (kind, hasPrevious): (UInt64, Bool) = (0, false)
        while let field = try reader.next() {
            switch field.number {
            case 1: change.position = try reader.position(field)
            case 2: kind = try reader.varint(field)
            case 3: change.value = try reader.copied(field)
            case 4: change.expiresAt = WallTime(milliseconds: try reader.varint(field))
            case 5:
                previous.version = Timestamp(rawValue: try reader.varint(field))
                hasPrevious = true
            case 6: previous.value = try reader.copied(field)
            case 7: previous.expiresAt = WallTime(milliseconds: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
        guard let known = Change.Kind(rawValue: kind) else {
            throw DecodeError(expected: "a change of a known kind", offset: start)
        }
        change.kind = known
        if hasPrevious { change.previous = previous }
        return change
    }
}

extension Bytes {
    fileprivate mutating func appendField(_ number: UInt32, position: ChangePosition) {
        appendMessage(number) { bytes in
            bytes.appendField(1, varint: position.version.rawValue)
            bytes.appendField(2, bytes: position.key.bytes)
        }
    }

    /// The ranges that a step names for its timestamps; nothing if they are unknown.
    mutating func appendField(_ number: UInt32, writes: [KeyRange]?) {
        guard let writes else { return }
        appendMessage(number) { bytes in for range in writes { bytes.appendField(1, range: range) }
        }
    }
}

extension WireReader {
    fileprivate mutating func position(_ field: Field) throws(DecodeError) -> ChangePosition {
        var reader = try message(field)
        var position = ChangePosition(.zero)
        while let field = try reader.next() {
            switch field.number {
            case 1: position.version = Timestamp(rawValue: try reader.varint(field))
            case 2: position.key = Key(try reader.copied(field))
            default: try reader.skip(field)
            }
        }
        return position
    }

    mutating func writes(_ field: Field) throws(DecodeError) -> [KeyRange] {
        var reader = try message(field)
        var ranges: [KeyRange] = []
        while let field = try reader.next() {
            if field.number == 1 {
                ranges.append(try reader.range(field))
            } else {
                try reader.skip(field)
            }
        }
        return ranges
    }
}
