/// The locks that a step of an open transaction needs, and those that it gives up.
package import Base
internal import Commands
package import Transactions

struct StepLocks {
    /// Ascending. A lock that the transaction has is asked for again if its value is needed.
    let wanted: [LockedKey]
    let keysToRead: Set<Key>

    /// Returns nil if its reads need too many locks. Writes beyond the limit take none.
    init?(_ call: OpenCall, in buffer: borrowing OpenBuffer, limit: Int) {
        var (named, modes) = (KeyList(), [LockMode]())
        var (required, read, written) = (Set<Key>(), Set<Key>(), KeyList())
        for (place, operation) in call.work.then.enumerated() {
            guard let key = operation.key else { continue }
            var mode = operation.lockMode
            switch operation {
            case .get:
                guard let locked = call.modeOfGet(at: place, in: buffer) else { continue }
                mode = locked
                required.insert(key)
                if buffer.writes[key] == nil, !written.contains(key) { read.insert(key) }
            case _ where operation.isWrite:
                if operation.traits.reads, buffer.writes[key] == nil, !written.contains(key) {
                    required.insert(key)
                    read.insert(key)
                }
                written.add(key)
            default: continue
            }
            if let known = named.add(key) {
                modes[known] = max(modes[known], mode)
            } else {
                modes.append(mode)
            }
        }
        var room = max(0, limit - buffer.locks.count)
        for key in required where buffer.lock(of: key) == nil { room -= 1 }
        guard room >= 0 else { return nil }
        var wanted: [LockedKey] = []
        for (key, mode) in zip(named.keys, modes).sorted(by: { $0.0 < $1.0 }) {
            if let held = buffer.lock(of: key) {
                if mode > held.mode || read.contains(key) { wanted.append(held.upgraded(to: mode)) }
            } else if required.contains(key) {
                wanted.append(LockedKey(key, mode))
            } else if room > 0 {
                wanted.append(LockedKey(key, mode))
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

    package var isEmpty: Bool { released.isEmpty && weakened.isEmpty }
}

extension OpenCall {
    /// The mode under which a get reads the newest value; nil if it reads the snapshot. History if
    /// a plain get used an `exists` lock: (1) it reads 100, (2) another client puts 90, (3) the
    /// commit finds that the key still exists.
    func modeOfGet(at place: Int, in buffer: borrowing OpenBuffer) -> LockMode? {
        if lockingReads.contains(place) { return modes[place] ?? .exclusive }
        guard let key = work.then[place].key, let held = buffer.lock(of: key) else { return nil }
        return held.mode == .exists ? nil : held.mode
    }
}
