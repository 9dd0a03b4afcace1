/// How a coordinator renews and releases its locks, takes lost ones again, and finds deadlocks.
internal import Base
internal import Commands
internal import Coordination
internal import Replication
internal import Transactions

/// Why the coordinator of an open transaction has sent commands.
package enum OpenErrand: Hashable, Sendable {
    case lock, renew, retake, search, release
}

extension OpenTransaction {
    /// Without a deadline the commands have the time of a lease, after which the locks end anyway.
    mutating func send(
        _ commands: [Command], _ errand: OpenErrand, until deadline: Instant? = nil,
        _ turn: inout Turn
    ) {
        errandCounts[errand, default: 0] += 1
        let deadline = deadline ?? turn.now.instant + Limits.keyLease
        turn.actions.append(.send(commands, errand, until: deadline))
    }

    mutating func withdraw(_ errand: OpenErrand, _ turn: inout Turn) {
        if errandCounts.removeValue(forKey: errand) ?? 0 > 0 {
            turn.actions.append(.withdraw(errand))
        }
    }

    mutating func stopSearch(_ turn: inout Turn) {
        search = nil
        withdraw(.search, &turn)
    }

    mutating func keepLocks(_ turn: inout Turn) {
        let now = turn.now.instant
        if search?.deadline ?? .distantFuture <= now, let step = search?.begin() {
            send([.open(step)], .search, &turn)
        }
        guard renewalAt <= now else { return }
        renewalAt = now + limits.renewal
        if let snapshot = buffer.snapshot, !exchange(&keepsHistory, with: true) {
            turn.actions.append(.keepHistory(snapshot))
        }
        var locks = buffer.locks[...]
        while let piece = locks.takePiece(by: turn.regions) {
            send([.open(.renew(id, piece.range, count: piece.count))], .renew, &turn)
        }
        if let key = run?.awaited.first?.key {
            send([.open(.renew(id, KeyRange(only: key), count: 0))], .renew, &turn)
        }
    }

    mutating func release(_ locks: [LockedKey], isEnd: Bool, _ turn: inout Turn) {
        var locks = locks.sorted { $0.key < $1.key }[...]
        while let piece = locks.takePiece(by: turn.regions) {
            send([.open(.release(id, piece.range, isEnd ? [] : piece.map(\.key)))], .release, &turn)
        }
    }

    /// Cuts a release whose region has split. The parent would keep its locks for a whole lease.
    mutating func releaseAgain(_ command: Command, _ turn: inout Turn) {
        guard case .open(.release(_, var rest, let keys)) = command else { return }
        while !rest.isEmpty {
            let piece = turn.regions.firstPiece(of: rest, in: .versioned)
            send([.open(.release(id, piece, keys))], .release, &turn)
            guard let end = piece.end else { return }
            rest.start = end
        }
    }

    /// Takes the outcome of an errand other than `lock`. After a failure the next renewal follows.
    mutating func follow(
        _ outcome: Outcome?, of command: Command, _ errand: OpenErrand, _ turn: inout Turn
    ) {
        switch (errand, command, outcome) {
        case (.search, .open(let step), _):
            let found = outcome?.report.flatMap { $0.status == .open ? $0.uses.first : nil }
            switch search?.receive(found, after: step, at: turn.now.instant) {
            case .ask(let next)?: send([.open(next)], .search, &turn)
            case .cycle(let chain)?: fail(OpenReport(.deadlock, uses: chain), &turn)
            case .pause?, nil: break
            }
        case (.renew, .open(.renew(_, let range, _)), .open(let report)?):
            // A commit checks its keys itself, and may have changed them already.
            guard report.status == .absent, !isCommitting else { return }
            var lost = buffer.locks.filter { range.contains($0.key) }[...]
            while let piece = lost.takePiece(by: turn.regions, limit: StepRun.keysAtOnce) {
                var take = Transaction(then: [])
                take.hold = KeyHold(.take, Array(piece), by: id)
                send([.transaction(take)], .retake, &turn)
            }
        case (.retake, _, .commitStep(.held(let key))?):
            fail(OpenReport(.conflict, uses: [KeyUse(id, key)]), &turn)
        case (.retake, _, .transaction(let found)?) where !found.isCommitted:
            fail(OpenReport(found), &turn)
        default: break
        }
    }
}
