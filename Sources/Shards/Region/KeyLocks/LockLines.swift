/// The holder and the waiters of each key, with indexes by transaction and by write. `KeyLocks`
/// decides, and this type keeps the indexes consistent.
///
///     holder ◀── called: ordinary writes whose turn has come ◀── queue, in the order of arrival
///
/// A place in a line can outlast its write. The gateway sends the write again after a change of the
/// leader or of the range, and it finds its place by its id.
internal import Base
internal import DequeModule
internal import Transactions

struct LockLines: Sendable {
    /// Identifies a place. Numbers rise with the time of arrival.
    typealias Number = UInt64

    struct Line: Sendable {
        var holder: OpenID?
        /// The version from which the holder has had the lock; nil until it is told of the lock.
        var since: Timestamp?
        /// It is empty while the key has a holder.
        var called: Set<Number> = []
        var queue: Deque<Number> = []
    }

    struct Place: Sendable {
        let key: Key
        /// The transaction, or the ticket of an ordinary write. Earlier programs send no tickets.
        let id: OpenID?
        /// Whether it waits to hold the lock. An ordinary write only waits to pass.
        var isTaker: Bool
        /// nil while the write is on its way back.
        var write: WriteTask.Handle?
        var end: Instant
    }

    private(set) var all: [Key: Line] = [:]
    private(set) var places: [Number: Place] = [:]
    private(set) var heldKeys: [OpenID: Set<Key>] = [:]
    private var placesByID: [OpenID: [Number]] = [:]
    private var placesByWrite: [WriteTask.Handle: Number] = [:]
    private var lastNumber: Number = 0
    /// The memory of the held keys.
    private(set) var byteCount = 0

    func place(of write: WriteTask.Handle) -> Number? { placesByWrite[write] }
    func places(of id: OpenID) -> [Number] { placesByID[id] ?? [] }

    func isCalled(_ number: Number) -> Bool {
        places[number].flatMap { all[$0.key]?.called.contains(number) } ?? false
    }

    /// The keys that have waiters, ascending.
    var awaitedKeys: [Key] { Set(places.values.map(\.key)).sorted() }

    // MARK: Holders

    mutating func grant(_ key: Key, to id: OpenID) {
        all[key, default: Line()].holder = id
        heldKeys[id, default: []].insert(key)
        byteCount += key.bytes.count + Limits.bytesPerOpenKey
    }

    mutating func confirm(_ key: Key, of id: OpenID, at version: Timestamp) {
        guard let index = all.index(forKey: key), all.values[index].since == nil,
            all.values[index].holder == id
        else { return }
        all.values[index].since = version
    }

    /// Frees these keys if the transaction holds them, or with nil all. Returns those with waiters.
    mutating func free(_ keys: Set<Key>?, of id: OpenID) -> [Key] {
        guard var held = heldKeys.removeValue(forKey: id) else { return [] }
        let freed = keys?.filter { held.remove($0) != nil } ?? exchange(&held, with: [])
        if !held.isEmpty { heldKeys[id] = held }
        var awaited: [Key] = []
        for key in freed {
            byteCount -= key.bytes.count + Limits.bytesPerOpenKey
            guard let line = all.removeValue(forKey: key),
                !line.queue.isEmpty || !line.called.isEmpty
            else { continue }
            all[key] = Line(called: line.called, queue: line.queue)
            awaited.append(key)
        }
        shrinkIfEmpty()
        return awaited
    }

    // MARK: Places

    mutating func append(_ place: Place) {
        lastNumber += 1
        places[lastNumber] = place
        all[place.key, default: Line()].queue.append(lastNumber)
        if let id = place.id { placesByID[id, default: []].append(lastNumber) }
        if let write = place.write { placesByWrite[write] = lastNumber }
    }

    mutating func call(_ number: Number) {
        guard let key = places[number]?.key else { return }
        dequeue(number, at: key)
        all[key]?.called.insert(number)
    }

    /// An ordinary write returns as a taker if it has got a coordinator meanwhile.
    mutating func attach(
        _ write: WriteTask.Handle, to number: Number, isTaker: Bool, until end: Instant
    ) {
        guard let old = places[number] else { return }
        places[number] = Place(key: old.key, id: old.id, isTaker: isTaker, write: write, end: end)
        placesByWrite[write] = number
        if isTaker, all[old.key]?.called.remove(number) != nil {
            all[old.key]?.queue.prepend(number)
        }
    }

    mutating func detach(_ number: Number, until end: Instant) {
        if let write = places[number]?.write.take() { placesByWrite[write] = nil }
        places[number]?.end = end
    }

    @discardableResult
    mutating func remove(_ number: Number) -> Place? {
        guard let place = places.removeValue(forKey: number) else { return nil }
        if all[place.key]?.called.remove(number) == nil { dequeue(number, at: place.key) }
        if let write = place.write { placesByWrite[write] = nil }
        if let id = place.id {
            placesByID[id]?.removeAll { $0 == number }
            if placesByID[id]?.isEmpty == true { placesByID[id] = nil }
        }
        removeIfUnused(place.key)
        return place
    }

    private mutating func dequeue(_ number: Number, at key: Key) {
        if let index = all[key]?.queue.firstIndex(of: number) { all[key]?.queue.remove(at: index) }
    }

    private mutating func removeIfUnused(_ key: Key) {
        guard let line = all[key], line.holder == nil, line.called.isEmpty, line.queue.isEmpty
        else { return }
        all[key] = nil
        shrinkIfEmpty()
    }

    /// A dictionary keeps the memory of its largest size.
    private mutating func shrinkIfEmpty() {
        if all.isEmpty, max(all.capacity, places.capacity) > Limits.keysDecidedInline {
            (all, places, heldKeys, placesByID, placesByWrite) = ([:], [:], [:], [:], [:])
        }
    }
}
