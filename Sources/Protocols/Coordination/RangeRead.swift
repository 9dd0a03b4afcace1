/// A scan or a count that spans regions. A scan reads one region after the other until its page is
/// full; a count reads several at a time. If one region refuses, the whole read is refused.
///
/// Each region is read at another moment, but a range delete must never show in part. History: (1)
/// the first region is counted, (2) a delete empties both regions, (3) the second one is counted.
/// The `BorderMarks` of the two then differ, and the read begins again.
///
/// Only the marks of neighbours can be compared, so a scan also reads the marks of the regions that
/// a common prefix lets it skip. History: (1) the first region returns the prefix `a/`, which
/// covers the second one, (2) a delete empties all three, (3) the third one no longer has `b`.
internal import Base
internal import Commands
internal import Raw
internal import Replication

struct RangeRead: Sendable {
    private let command: Command
    private var pieces: RangePieces
    /// Nil for a count.
    private var joined: JoinedPage?
    private var count = 0
    private var failure: Outcome?
    private var marks: [KeyRange: BorderMarks] = [:]
    /// The marks of the previous attempt. If they repeat, no delete has happened in between: marks
    /// can differ permanently after the recovery from a lost majority.
    private var previousMarks: [KeyRange: BorderMarks]?

    init(_ command: Command) {
        self.command = command
        pieces = RangePieces([command.rawRange ?? .empty])
        if case .raw(.scan(let scan)) = command { joined = JoinedPage(scan) }
    }

    var isRepeated: Bool { previousMarks != nil }

    /// Nil until the read has ended.
    var outcome: Outcome? {
        guard pieces.isDone else { return nil }
        if let failure { return failure }
        if let joined { return .raw(.page(joined.page)) }
        if case .raw(.deleteRange) = command {
            return .raw(.rangeDeleted(count: count, dryRun: true))
        }
        return .raw(.counted(count))
    }

    mutating func nextPiece(by map: RegionMap) -> (piece: KeyRange, commands: [Command])? {
        let reverse = joined?.scan.reverse == true
        guard let upcoming = pieces.peek(by: map, reverse: reverse) else { return nil }
        let isScanned = joined?.wanted.overlaps(upcoming) == true
        let limit = isScanned ? 1 : Limits.regionsCountedAtOnce
        guard let piece = pieces.next(by: map, limit: limit, reverse: reverse) else { return nil }
        let readMarks = Command.rangeDeletion(DeletionStep(.readMarks, keys: piece))
        guard let joined else { return (piece, [.raw(.count(piece)), readMarks]) }
        return (piece, isScanned ? [joined.command(for: piece), readMarks] : [readMarks])
    }

    /// - Parameter outcomes: nil if the piece has to be cut again.
    mutating func receive(_ outcomes: [Outcome]?, of piece: KeyRange) {
        if outcomes == nil { pieces.putBack(piece) } else { pieces.finishPiece() }
        for outcome in outcomes ?? [] {
            if case .raw(.page(let page)) = outcome {
                joined?.append(page)
            } else if case .raw(.counted(let found)) = outcome {
                count += found
            } else if case .rangeDeletion(.marks(let found)) = outcome {
                marks[piece] = found
            } else {
                failure = failure ?? outcome
            }
        }
        if failure != nil || joined?.wanted.isEmpty == true { pieces.stop() }
        guard pieces.isDone, failure == nil, isTorn, marks != previousMarks else { return }
        let seen = marks
        self = RangeRead(command)
        previousMarks = seen
    }

    private var isTorn: Bool {
        let sorted = marks.sorted { $0.key.start < $1.key.start }
        return zip(sorted, sorted.dropFirst()).contains { left, right in
            left.key.end == right.key.start && left.value.end != right.value.start
        }
    }
}
