// Values for the tests that run the parts of a region without one.
import Base
import Commands
import Node
import Raw
import Transactions

enum Part {
    static func key(_ text: String) -> Key { Key(utf8: text) }

    static func keys(_ start: String, _ end: String) -> KeyRange {
        KeyRange(start: key(start), end: key(end))
    }

    static func instant(_ milliseconds: Int) -> Instant { .origin + .milliseconds(milliseconds) }

    static func wall(_ milliseconds: UInt64) -> WallTime { WallTime(milliseconds: milliseconds) }

    /// Both clocks show this time.
    static func now(_ milliseconds: UInt64) -> Now {
        Now(instant: instant(Int(milliseconds)), wall: wall(milliseconds))
    }

    static func version(_ milliseconds: UInt64) -> Timestamp { Timestamp(wall(milliseconds)) }

    static func write(_ number: UInt64) -> WriteTask.Handle { WriteTask.Handle(number: number) }

    static func request(_ number: UInt64) -> PendingRequest.Handle {
        PendingRequest.Handle(number: number)
    }

    static func put(_ text: String, if condition: RawCondition = .none) -> Command {
        .raw(.put(RawPut(key: key(text), value: [1], condition: condition)))
    }

    /// A transaction that reads and writes these keys.
    static func update(_ names: String...) -> Transaction {
        Transaction(then: names.map { .increment(key($0), delta: 1, timeToLive: nil) })
    }

    static func prewrite(_ name: String, start: UInt64, canWait: Bool = true) -> Prewrite {
        let id = LockID(start: version(start), part: 0, anchor: key(name))
        return Prewrite(id: id, primary: id, work: update(name), canWait: canWait)
    }
}
