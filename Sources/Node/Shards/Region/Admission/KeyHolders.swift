/// Finds the locks of two-phase commit that name a single key: one exclusive lock, or readers.
internal import Base
internal import Transactions

struct KeyHolders: Sendable {
    typealias Handle = LockTable.Handle

    private var owners: [Key: Handle] = [:]
    /// The oldest first. Kept apart from `owners`, so that a written key needs no array.
    private var readers: [Key: [Handle]] = [:]
    private var readCount = 0

    /// A shared key counts once for each reader.
    var count: Int { owners.count + readCount }

    func owner(of key: Key) -> Handle? { owners[key] }

    /// The newest reader is likely to end last, so that its waiters are woken only once.
    func newest(of key: Key) -> Handle? { owners[key] ?? readers[key]?.last }

    func all(of key: Key) -> [Handle] { owners[key].map { [$0] } ?? readers[key] ?? [] }

    /// - Parameter access: its keys are distinct.
    mutating func add(_ lock: Handle, _ access: KeyAccess) {
        owners.reserve(access.exclusive.keys.count, ofAtMost: Limits.lockedKeys)
        for key in access.all.keys {
            if access.shares(key) {
                readers[key, default: []].append(lock)
                readCount += 1
            } else {
                owners[key] = lock
            }
        }
    }

    mutating func remove(_ lock: Handle, _ access: KeyAccess) {
        for key in access.all.keys {
            if access.shares(key) {
                readers[key]?.removeAll { $0 == lock }
                if readers[key]?.isEmpty == true { readers[key] = nil }
                readCount -= 1
            } else {
                owners[key] = nil
            }
        }
        if owners.isEmpty, owners.capacity > Limits.keysRehashed { owners = [:] }
    }
}

extension Limits {
    /// The number of keys that a growing table hashes again at most, which takes up to 25 ms.
    fileprivate static let keysRehashed = 50_000
}

extension Dictionary {
    /// A large table gets its final size at once, because growing it would stall the event loop.
    fileprivate mutating func reserve(_ more: Int, ofAtMost limit: Int) {
        guard count + more > capacity else { return }
        reserveCapacity(Swift.max(count + more, count > Limits.keysRehashed / 2 ? limit : 0))
    }
}
