/// The faults of a world: when they happen, and how they end.
internal import Base
internal import Node
internal import Raw
internal import Storage

/// Crash at the k-th sync of a world, for the exhaustive sweep.
package struct CrashPoint: Hashable, Sendable {
    package enum Moment: String, CaseIterable, Hashable, Sendable {
        /// The batch is lost.
        case before
        /// The batch reached the log and the sync did not return.
        case during
        /// Only a prefix of the batch is in the log.
        case torn
        /// The sync returned but was not reported.
        case after
    }

    package var sync: Int
    package var moment: Moment

    package init(sync: Int, moment: Moment) {
        self.sync = sync
        self.moment = moment
    }
}

extension World {
    func scheduleNext(_ fault: Fault, _ everyMilliseconds: UInt64) {
        let wait = crashStream.next() % (everyMilliseconds * 2_000_000)
        let at = events.now + .nanoseconds(Int64(wait))
        if at < healsAt { events.schedule(.fault(fault), at: at) }
    }

    func inject(_ fault: Fault) {
        let node = nodes[Int(crashStream.next() % UInt64(nodes.count))]
        if node.isUp {
            faultTimes.append((fault, events.now))
            inject(fault, to: node)
        }
        if let every = shape.faults.first(where: { $0.fault == fault })?.everyMilliseconds {
            scheduleNext(fault, every)
        }
    }

    private func inject(_ fault: Fault, to node: SimNode) {
        switch fault {
        case .crash:
            // Most crashes wait for a sync, where more data is at risk.
            guard crashStream.chance(3, in: 4) else { return crash(node) }
            node.crashesAtSync = crashStream.chance(1, in: 2) ? .any : .ofRangeDelete
        case .pause:
            let core = node.cores[Int(crashStream.next() % UInt64(node.cores.count))]
            guard core.pausedUntil == nil else { return }
            let place = node.place(core.index)
            core.pausedUntil = events.now + .nanoseconds(Int64(crashStream.next() % 50_000_000))
            note(node.id, .core(core.index), "is paused")
            events.schedule(.resumes(place), at: core.pausedUntil ?? events.now)
        case .partition: cutLinks()
        case .split: changeRegions()
        case .transfer: askForTransfer()
        case .membership: askForChange()
        case .wipe: if mayLose(node) { wipe(node) }
        case .rollingRestart:
            let gap = 200_000_000 + crashStream.next() % 1_500_000_000
            for (place, other) in nodes.enumerated() {
                let at = events.now + .nanoseconds(Int64(UInt64(place) * gap))
                guard at < healsAt else { break }
                let stop = WorldEvent.stops(node: other.id, incarnation: other.incarnation)
                events.schedule(stop, at: at)
            }
        case .freeze:
            freeze(node, nanoseconds: 100_000_000 + crashStream.next() % 3_000_000_000)
        case .targeted: injectTargetedFault(presentLeader ?? node)
        case .wallJump:
            let jump = drawnJump()
            node.clock.jump(byMilliseconds: jump, at: events.now)
            // On a single node, other cores may read the clock before core 0 does.
            for replica in node.replicas { noteTime(of: replica, node) }
            note(node.id, .named("clock"), "jumps by \(jump) ms")
        case .diskFull:
            guard !node.disk.space.isFilled else { return }
            setDiskFull(node, true)
            events.schedule(
                .diskHasRoom(node: node.id, incarnation: node.incarnation),
                after: crashStream.next() % 200_000_000)
        case .diskFailure:
            node.disk.failsNext = crashStream.chance(1, in: 4) ? .data : .log
        case .compaction:
            guard let wall = node.cores.first?.timeOfExpiry(at: node.clock.now(at: events.now))
            else { return }
            note(node.id, .named("disk"), "drops what expired before \(wall.milliseconds)")
            guard node.disk.failure == nil, node.disk.failsNext == nil else { return }
            do throws(StorageError) {
                try node.disk.compact { RawRecord.isExpired($0, at: wall) }
            } catch {
                note(node.id, .named("disk"), "cannot compact: \(error)")
            }
        }
    }

    /// Milliseconds by which a wall clock is set: seconds mostly, else hours or years.
    private func drawnJump() -> Int64 {
        let furthest: UInt64 =
            switch clockStream.next() % 8 {
            case 0: 10 * 31_536_000_000
            case 1: 10 * 3_600_000
            default: 4_000
            }
        return Int64(clockStream.next() % (2 * furthest)) - Int64(furthest)
    }

    /// Power loss; the node comes back a little later.
    func crash(
        _ node: SimNode, tail: SimDisk.Tail = .drawn, downNanoseconds: UInt64? = nil
    ) {
        guard node.isUp else { return }
        crashCount += 1
        note(node.id, .named("node"), "crashes")
        node.crash(at: events.now, &crashStream, tail: tail)
        // The operator's request will get no reply.
        if operation.asked?.node == node.id { operation.asked = nil }
        connectionsBreak(node)
        breakConnections(of: node)
        splits.asked.removeAll { $0.node == node.id }
        announceLevels()
        node.disk.space.empty()
        record("\(node.id + 1) crashes")
        // In a scenario the node stays down until a `start` command.
        guard !isRecording || downNanoseconds != nil else { return }
        let down = downNanoseconds ?? shape.downMilliseconds * 1_000_000
        events.schedule(.restarts(node: node.id), after: crashStream.next() % max(1, down))
    }

    func resumes(_ place: CorePlace) {
        guard let core = nodes[place.node].core(place) else { return }
        core.pausedUntil = nil
        note(place.node, .core(core.index), "resumes")
        core.turnIsScheduled = true
        events.schedule(.turn(place), after: 0)
    }

    func setDiskFull(_ node: SimNode, _ isFull: Bool) {
        if isFull { node.disk.space.fill(&crashStream) } else { node.disk.space.empty() }
        reportSpace(node)
    }

    func reportSpace(_ node: SimNode) {
        let space = node.disk.space.look()
        note(node.id, .named("disk"), "has \(space.space.freeBytes) bytes left")
        for core in node.cores where node.isUp {
            for unit in [UnitAddress.Unit.gateway, .shard] {
                post(
                    .diskSpace(space), to: node.place(core.index), unit, from: -2,
                    delay: 10_000_000)
            }
        }
    }
}
