/// Hands out a range of keys in pieces, each of which lies in one region.
internal import Base
internal import Replication

struct RangePieces: Sendable {
    /// The ranges that are not handed out. The last one is next.
    private var waiting: [KeyRange] = []
    private(set) var inFlight = 0
    private let space: KeySpace

    init(_ ranges: [KeyRange], in space: KeySpace = .raw) {
        self.space = space
        add(ranges)
    }

    /// Adds ranges, which are handed out next.
    mutating func add(_ ranges: [KeyRange]) { waiting += ranges.filter { !$0.isEmpty }.reversed() }

    var isDone: Bool { waiting.isEmpty && inFlight == 0 }

    /// Returns the next piece, unless `limit` pieces are in flight.
    mutating func next(by map: RegionMap, limit: Int, reverse: Bool = false) -> KeyRange? {
        guard inFlight < limit, let range = waiting.popLast() else { return nil }
        let piece = map.firstPiece(of: range, in: space, reverse: reverse)
        let rest = range.rest(after: piece, reverse: reverse)
        if !rest.isEmpty { waiting.append(rest) }
        inFlight += 1
        return piece
    }

    /// The piece that `next` would return if no limit applied.
    func peek(by map: RegionMap, reverse: Bool) -> KeyRange? {
        waiting.last.map { map.firstPiece(of: $0, in: space, reverse: reverse) }
    }

    mutating func finishPiece() { inFlight -= 1 }

    /// Takes back a piece whose region has split.
    mutating func putBack(_ piece: KeyRange) {
        inFlight -= 1
        waiting.append(piece)
    }

    /// Hands out no further piece.
    mutating func stop() { waiting = [] }
}
