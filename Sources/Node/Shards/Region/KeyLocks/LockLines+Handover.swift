/// The record that a leader leaves to the next one, and which transactions fit into it.
package import Base
internal import DequeModule
package import Replication
package import Transactions

extension LockLines {
    /// Bytes that a lock counts beside its key. It needs far fewer in the record, but both leaders
    /// handle the whole record in one step, so their number has to stay near 20,000.
    private static let bytesPerHandedOver = 768

    /// What each transaction counts in a handover. Returns nil as soon as the sum exceeds `limit`.
    fileprivate func sizes(in range: KeyRange, upTo limit: Int) -> [OpenID: Int]? {
        var (sizes, sum) = ([OpenID: Int](), 0)
        func add(_ count: Int, keyBytes: Int, to id: OpenID) -> Bool {
            let (size, known) = (keyBytes + count * Self.bytesPerHandedOver, sizes.count)
            sizes[id, default: id.anchor.bytes.count] += size
            sum += size + (sizes.count > known ? id.anchor.bytes.count : 0)
            return sum <= limit
        }
        for (id, held) in heldKeys {
            let count = held[range].count
            guard count == 0 || add(count, keyBytes: held.byteCount(in: range), to: id) else {
                return nil
            }
        }
        for place in places.values where range.contains(place.key) {
            guard let id = place.id else { continue }
            // It counts twice, because its write returns to the next leader at once.
            guard add(2, keyBytes: place.key.bytes.count, to: id) else { return nil }
        }
        return sizes
    }

    /// A write that is in a log entry will not return, so it needs no place.
    fileprivate func handedOver(
        in range: KeyRange, without omitted: Set<OpenID>, at now: Instant,
        among writes: Slab<WriteTask>
    ) -> [LockHandover.Line] {
        func waiter(_ number: Number) -> LockHandover.Waiter? {
            guard let place = places[number], let id = place.id, !omitted.contains(id),
                place.write.flatMap({ writes[$0]?.state }) != .atDisk
            else { return nil }
            let left = min(max(place.end, now), now + Limits.requestTimeoutMax).since(now)
            return LockHandover.Waiter(id, place.mode, isTaker: place.isTaker, wait: left)
        }
        /// Each line belongs to its first holder, so that it appears once.
        func line(_ key: Key, of holder: OpenID?) -> LockHandover.Line? {
            guard let line = all[key] else { return nil }
            var handed = LockHandover.Line(key, grants: line.grants)
            if line.grants.contains(where: { $0.id != holder && omitted.contains($0.id) }) {
                handed.grants.removeAll { omitted.contains($0.id) }
            }
            guard handed.grants.first?.id == holder else { return nil }
            if line.hasWaiters {
                let numbers = line.called.keys.sorted() + line.queue.map(\.number)
                handed.waiters = numbers.compactMap(waiter)
            }
            return holder == nil && handed.waiters.isEmpty ? nil : handed
        }
        let holders = heldKeys.filter { !$0.value[range].isEmpty && !omitted.contains($0.key) }
        let held = holders.keys.sorted().flatMap { id in
            (holders[id]?[range] ?? []).compactMap { line($0, of: id) }
        }
        let awaited = Set(places.values.lazy.map(\.key)).filter(range.contains)
        return held + awaited.sorted().compactMap { line($0, of: nil) }
    }
}

extension KeyLocks {
    package func fitsHandover(of range: KeyRange) -> Bool {
        lines.sizes(in: range, upTo: roomOfHandover(of: range)) != nil
    }

    /// The largest transactions, without which the others fit into a handover.
    package func tooLargeForHandover(of range: KeyRange) -> Set<OpenID> {
        var room = roomOfHandover(of: range)
        let sizes = lines.sizes(in: range, upTo: .max) ?? [:]
        let beyond = sizes.sorted { ($0.value, $0.key) < ($1.value, $1.key) }.drop {
            room -= $0.value
            return room >= 0
        }
        return Set(beyond.map(\.key))
    }

    /// - Parameter omitted: they lose their locks and places, as at the end of their lease.
    package func handover(
        of range: KeyRange, without omitted: Set<OpenID> = [], at now: Instant,
        on work: borrowing CoreWork
    ) -> LockHandover {
        LockHandover(
            lines: lines.handedOver(in: range, without: omitted, at: now, among: work.writes),
            reservations: reserved(in: range))
    }

    private func reserved(in range: KeyRange) -> [RangeReservation] {
        reservations.all.filter { $0.range.overlaps(range) }
    }

    private func roomOfHandover(of range: KeyRange) -> Int {
        LockHandover.bytesMax - LockHandover(reservations: reserved(in: range)).encoded.count
    }
}
