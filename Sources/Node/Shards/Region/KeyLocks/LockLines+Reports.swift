/// What the lines of a region show to a search for deadlocks and to `/v1/locks`.
internal import Base
internal import DequeModule
internal import Messages
internal import Replication
package import Transactions

extension LockLines {
    /// The holders for which a transaction waits, itself or behind other waiters. These need no
    /// mention, because they wait for nothing but the same key.
    func blockers(of id: OpenID, limit: Int) -> [KeyUse] {
        guard let number = places(of: id).last(where: { places[$0]?.write != nil }),
            let place = places[number], place.isTaker, let line = all[place.key]
        else { return [] }
        func holders(against mode: LockMode?) -> [KeyUse] {
            line.grants.lazy.filter { $0.mode.conflicts(with: mode) && $0.id != id }
                .prefix(limit).map { KeyUse($0.id, place.key) }
        }
        let direct = holders(against: place.mode)
        return direct.count == min(limit, line.grants.count)
            ? direct : holders(against: line.strongestMode(upTo: number))
    }

    /// The oldest transactions that hold a key or wait for one, and one more than the limit.
    private func oldest(limit: Int) -> [OpenID] {
        var found: [OpenID] = []
        for id in [Array(heldKeys.keys), Array(placesByID.keys)].joined() {
            guard found.count <= limit || id < found[limit] else { continue }
            let index = found.partitionPoint { $0 < id }
            guard found[index...].first != id,
                heldKeys[id] != nil || !blockers(of: id, limit: 1).isEmpty
            else { continue }
            found.insert(id, at: index)
            if found.count - 1 > limit { found.removeLast() }
        }
        return found
    }

    func listing(of range: KeyRange, limit: Int) -> [InspectionReport.Holder] {
        var waiterCounts: [OpenID: Int] = [:]
        for key in Set(places.values.lazy.map(\.key)) where range.contains(key) {
            guard let line = all[key] else { continue }
            let holders = Set(line.grants.map(\.id))
            var (count, upgraders) = (0, Set<OpenID>())
            for waiter in line.queue {
                guard let place = places[waiter.number], place.write != nil else { continue }
                count += 1
                if let id = place.id, holders.contains(id) { upgraders.insert(id) }
            }
            for id in holders {
                waiterCounts[id, default: 0] += count - (upgraders.contains(id) ? 1 : 0)
            }
        }
        return oldest(limit: limit).map { id in
            var listed = InspectionReport.Holder(id)
            let held = heldKeys[id]?[range] ?? []
            (listed.keyCount, listed.firstKey) = (held.count, held.first)
            listed.mode = listed.firstKey.flatMap { all[$0]?.mode(of: id) } ?? .exclusive
            listed.waiterCount = waiterCounts[id] ?? 0
            listed.blocker = blockers(of: id, limit: 1).first
            return listed
        }
    }
}

extension KeyLocks {
    package func blockers(of id: OpenID, limit: Int) -> [KeyUse] {
        lines.blockers(of: id, limit: limit)
    }

    /// Also lists the transactions that have only reserved a range, with its start.
    /// - Parameter range: only its keys count, because the gateway adds up the lists of its pieces.
    ///   After a merge, one region gets two of them.
    func listing(of range: KeyRange, limit: Int) -> [InspectionReport.Holder] {
        var listed = lines.listing(of: range, limit: limit)
        for one in reservations.all where one.stopsWrites {
            guard !listed.contains(where: { $0.id == one.owner }) else { continue }
            var holder = InspectionReport.Holder(one.owner)
            holder.firstKey = one.range.start
            holder.waiterCount = lines.places.values.count {
                range.contains($0.key) && one.holdsBack($0.id, at: $0.key)
            }
            listed.append(holder)
        }
        return listed
    }

    /// Whether all writers that go before a reservation have left its range.
    package func isClear(for own: RangeReservation) -> Bool {
        reservations.turnsAhead(of: own) == 0
            && !lines.heldKeys.contains { $0.key != own.owner && !$0.value[own.range].isEmpty }
            && !lines.places.contains { own.range.contains($0.value.key) && lines.isCalled($0.key) }
    }
}
