/// Carries out the periodic faults that `FaultSchedule` selects, and ends them.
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

/// Crash after the k-th step of a destruction or an erasure, for the exhaustive sweep.
struct ClearCrash: Sendable {
    var step: Int
    /// Whether the data goes back to its last flush. Otherwise it keeps every write.
    var losesUnflushed: Bool
}

extension World {
    func scheduleNext(_ fault: Fault) {
        guard let next = faults.drawNext(fault, after: events.now) else { return }
        events.schedule(.fault(fault), at: next)
    }

    func inject(_ fault: Fault) {
        let node = nodes[faults.drawNode()]
        if node.isUp {
            tally.faults.append((fault, events.now))
            inject(fault, to: node)
        }
        scheduleNext(fault)
    }

    private func inject(_ fault: Fault, to node: SimNode) {
        switch fault {
        case .crash: perform(faults.drawCrash(of: node.id))
        case .pause:
            let isPaused = node.cores.map { $0.pausedUntil != nil }
            perform(faults.drawPause(on: node.id, isPaused: isPaused))
        case .partition: cutLinks()
        case .split: changeRegions()
        case .transfer: perform(operation.drawTransfer(in: operatorView))
        case .membership: perform(operation.drawChange(in: operatorView))
        case .wipe: if mayLose(node) { wipe(node) }
        case .rollingRestart: perform(faults.drawRollingRestart(at: events.now))
        case .freeze: perform(faults.drawFreeze(of: node.id))
        case .targeted: injectTargetedFault(presentLeader ?? node)
        case .wallJump:
            var jump = drawnJump()
            // A cluster keeps its outcomes for one pause after a leap of most clocks. It cannot
            // tell a second leap from the end of that pause.
            let leaptCount = nodes.count(where: \.clock.hasLeapt)
            if leaptCount > options.nodes / 2, versioned.follower > 0 {
                jump = min(jump, SimClock.leapMilliseconds)
            }
            node.clock.jump(byMilliseconds: jump, at: events.now)
            // On a single node, other cores may read the clock before core 0 does.
            for replica in node.replicas {
                let now = node.clock.now(at: events.now)
                noteTime(
                    node.core(of: replica.group)?.time(of: replica.group, at: now), of: replica,
                    node)
            }
            note(node.id, .named("clock"), "jumps by \(jump) ms")
        case .diskFull:
            guard !node.disk.space.isFilled else { return }
            let length = faults.fill(&node.disk.space)
            reportSpace(node)
            events.schedule(
                .diskHasRoom(node: node.id, incarnation: node.incarnation), after: length)
        case .diskFailure: node.disk.failsNext = faults.drawFailingPart()
        case .compaction: compact(node)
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
        tally.crashes += 1
        note(node.id, .named("node"), "crashes")
        faults.cutPower(of: node, tail: tail, at: events.now)
        time.noteCrash(of: node.id, at: events.now)
        operation.noteCrash(of: node.id)
        admin.noteCrash(of: node.id)
        connectionsBreak(node)
        breakConnections(of: node)
        announceLevels()
        node.disk.space.empty()
        record("\(node.id + 1) crashes")
        // In a scenario the node stays down until a `start` command.
        guard !recorder.isRecording || downNanoseconds != nil else { return }
        events.schedule(
            .restarts(node: node.id), after: faults.drawDowntime(below: downNanoseconds))
    }

    func pause(_ core: Int, of node: SimNode, for nanoseconds: UInt64) {
        let until = events.now + .nanoseconds(nanoseconds)
        node.cores[core].pausedUntil = until
        note(node.id, .core(core), "is paused")
        events.schedule(.resumes(node.place(core)), at: until)
    }

    func freeze(_ node: SimNode, nanoseconds: UInt64) {
        note(node.id, .named("node"), "is paused")
        for core in node.cores where core.pausedUntil == nil {
            let until = events.now + .nanoseconds(Int64(nanoseconds))
            core.pausedUntil = until
            events.schedule(.resumes(node.place(core.index)), at: until)
        }
    }

    func resumes(_ place: CorePlace) {
        guard let core = nodes[place.node].core(place) else { return }
        core.pausedUntil = nil
        note(place.node, .core(core.index), "resumes")
        core.turnIsScheduled = true
        events.schedule(.turn(place), after: 0)
    }

    func makeRoom(on node: SimNode) {
        node.disk.space.empty()
        reportSpace(node)
    }

    func reportSpace(_ node: SimNode) {
        let space = node.disk.space.look()
        note(node.id, .named("disk"), "has \(space.space.freeBytes) bytes left")
        for core in node.cores where node.isUp {
            for event: Event in [.gateway(.diskSpace(space)), .shard(.diskSpace(space))] {
                post(event, to: node.place(core.index), from: -2, delay: 10_000_000)
            }
        }
    }
}
