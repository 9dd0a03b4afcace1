/// The locks that a step of an open transaction needs, and those that it gives up.
package import Base
internal import Commands
package import Transactions

struct StepLocks {
    private struct Need {
        var mode: LockMode
        /// False for a write that can do without its lock.
        var isRequired = false
        var isRead = false

        mutating func join(_ other: Need) {
            mode = max(mode, other.mode)
            isRequired = isRequired || other.isRequired
            isRead = isRead || other.isRead
        }
    }

    /// Ascending. A lock that the transaction has is asked for again if its value is needed.
    let wanted: [LockedKey]
    let keysToRead: Set<Key>

    /// Returns nil if its reads need too many locks. Writes beyond the limit take none.
    init?(_ call: OpenCall, in buffer: borrowing OpenBuffer, limit: Int) {
        var (named, written, needs) = (KeyList(), KeyList(), [Need]())
        for (place, operation) in call.work.then.enumerated() {
            guard let key = operation.key else { continue }
            var need = Need(mode: operation.lockMode)
            switch operation {
            case .get:
                guard let locked = call.modeOfGet(at: place, in: buffer) else { continue }
                (need.mode, need.isRequired) = (locked, true)
                need.isRead = buffer.writes[key] == nil && !written.contains(key)
            case .put where call.unlockedPuts.contains(place):
                written.add(key)
                continue
            case _ where operation.isWrite:
                need.isRead =
                    operation.traits.reads && buffer.writes[key] == nil && !written.contains(key)
                need.isRequired = need.isRead
                written.add(key)
            default: continue
            }
            if let known = named.add(key) { needs[known].join(need) } else { needs.append(need) }
        }
        let all = zip(named.keys, needs).sorted { $0.0 < $1.0 }
        var room = max(0, limit - buffer.locks.count)
        for (key, need) in all where need.isRequired && buffer.lock(of: key) == nil { room -= 1 }
        guard room >= 0 else { return nil }
        var (wanted, read) = (
            [LockedKey](), Set<Key>(minimumCapacity: needs.count(where: \.isRead))
        )
        for (key, need) in all {
            if need.isRead { read.insert(key) }
            if let held = buffer.lock(of: key) {
                if need.mode > held.mode || need.isRead {
                    wanted.append(held.upgraded(to: need.mode))
                }
            } else if need.isRequired {
                wanted.append(LockedKey(key, need.mode))
            } else if room > 0 {
                wanted.append(LockedKey(key, need.mode))
                room -= 1
            }
        }
        (self.wanted, keysToRead) = (wanted, read)
    }
}

/// What a transaction has given up in its buffer, and has to tell the leaders.
package struct LockReturn: Sendable {
    package var released: [Key] = []
    /// The locks in the modes that remain.
    package var weakened: [LockedKey] = []

    package init() {}

    /// Gives up the locks of these keys in the buffer, and weakens the others to their modes.
    init(_ keys: Set<Key>, keeping modes: [Key: LockMode], in buffer: inout OpenBuffer) {
        released = keys.sorted()
        buffer.forgetLocks(keys)
        for (key, mode) in modes.sorted(by: { $0.key < $1.key }) {
            guard var lock = buffer.lock(of: key) else { continue }
            lock.settle(as: mode)
            buffer.note(lock)
            weakened.append(lock)
        }
    }

    package var isEmpty: Bool { released.isEmpty && weakened.isEmpty }
}

extension OpenCall {
    /// Bytes of comparisons that wait with a lock. The descriptions of a few SQL tables fit, and
    /// a leader with 1,000 waiters keeps 16 MiB.
    private static let comparedBytesMax = 16 << 10

    /// Whether its locks are all that it needs of the regions before its comparisons, and these are
    /// small enough to wait in the queue of a key.
    func mayCompareWithLocks(in buffer: borrowing OpenBuffer) -> Bool {
        guard (1...StepCoordinator.keysAtOnce).contains(work.comparisons.count) else {
            return false
        }
        var room = Self.comparedBytesMax
        for comparison in work.comparisons {
            room -= comparison.key.bytes.count
            switch comparison.expectation {
            case .present, .absent, .number: break
            case .anyVersion(let versions), .noVersion(let versions):
                room -= versions.count * MemoryLayout<Timestamp>.size
            case .value(let value), .otherValue(let value): room -= value.count
            case .member, .noRow: return false
            }
        }
        guard room >= 0 else { return false }
        for (place, operation) in work.then.enumerated() {
            switch operation {
            case .put, .delete, .unlock: break
            case .get(let key):
                if buffer.writes[key] == nil, modeOfGet(at: place, in: buffer) == nil {
                    return false
                }
            // A scan reads later, and the failure of a patch precedes that of a comparison.
            default: return false
            }
        }
        return true
    }

    /// The mode under which a get reads the newest value; nil if it reads the snapshot. History if
    /// a plain get used an `exists` lock: (1) it reads 100, (2) another client puts 90, (3) the
    /// commit finds that the key still exists.
    func modeOfGet(at place: Int, in buffer: borrowing OpenBuffer) -> LockMode? {
        if lockingReads.contains(place) { return modes[place] ?? .exclusive }
        guard let key = work.then[place].key, let held = buffer.lock(of: key) else { return nil }
        return held.mode == .exists ? nil : held.mode
    }
}
