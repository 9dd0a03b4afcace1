/// The host's part of placement: destruction and erasure, the file with the cluster's state, the
/// sizes of regions, and the time that compactions use.
internal import API
internal import Base
internal import ClusterAdmin
internal import Node
internal import Placement
internal import Raft
internal import Raw
internal import Replication
internal import Storage
internal import TokenRules

/// What a host does for placement after a delay.
enum HostTask: Sendable {
    /// The step enters the queue of the log or the data.
    case clear(ClearStep)
    /// The state reaches its file.
    case keep(ClusterState)
    /// The table reaches its file.
    case saveTokens(TokenTable)
    /// Checks whether the watch of a subject has outlived its JWT.
    case checkWatch(ExchangeID)
    case measure
    case raise(ProgramLevel)
}

extension World {
    /// A stored byte counts as this many, so that the few keys of a world are worth balancing.
    private static let sizeScale: UInt64 = 1 << 14
    /// A region counts as this many bytes at most. A larger one would fit on no simulated disk, and
    /// in most worlds it cannot split.
    private static let scaledBytesMax: UInt64 = 1 << 30

    /// Whether a few keys stand for gibibytes: the kept log follows the size, snapshots are outrun
    /// and refused, and regions split for that, for moves and for load.
    var hasLargeRegions: Bool {
        options.script == nil && options.seed % 4 == 3 && shape.placement?.isCalm == false
    }

    func execute(_ effect: PlacementEffect, on node: SimNode) {
        switch effect {
        case .destroy(let destruction): begin(.destroy(destruction), on: node)
        case .erase(let range): begin(.erase(range), on: node)
        case .secure(let regions): secure(regions, on: node)
        case .plant(let seed, let bytes): plant(seed, inheritedBytes: bytes, on: node)
        case .keep(let state):
            // The operator hears of a removal only after a pause, which could hide an early one.
            for case .remove(let store) in admin.requests.map(\.content)
            where state.table.hasRemoved(store) {
                report(members.noteRemoved(store))
            }
            schedule(.keep(state), on: node, after: drawHostDelay())
        case .raise(let level): schedule(.raise(level), on: node, after: drawHostDelay())
        case .suspendExpiry: node.timeOfExpiry = nil
        case .surveySizes(let ranges): surveySizes(ranges, from: node)
        // The engine in memory keeps no garbage.
        case .reclaim: break
        case .answer(Self.quotaTicket, let answer): answeredAboutQuotas(answer)
        case .answer(let number, let answer): answered(number, answer, on: node)
        case .note(let note):
            if note.event == "leader_moved" { tally.countChange("led by a cooler store") }
            if note.event == "move_finished", note.text.split(separator: " ").contains("load,") {
                tally.countChange("moved for heat")
            }
        }
    }

    func run(_ task: HostTask, on node: SimNode) {
        switch task {
        case .clear(let step):
            if case .tombstone = step.action {
                if node.disk.submit([SimDisk.LogItem.clear(step)]) { scheduleWrite(.log, node) }
            } else if node.disk.submit([SimDisk.DataItem.clear(step)]) {
                scheduleWrite(.data, node)
            }
        case .keep(let state):
            if state.revision >= node.disk.cluster?.revision ?? 0 { node.disk.cluster = state }
        case .saveTokens(let table): save(table, on: node)
        case .checkWatch(let exchange): checkWatch(exchange)
        case .raise(let level): raise(node, to: level)
        case .measure: measure(node)
        }
    }

    func schedule(_ task: HostTask, on node: SimNode, after delay: UInt64) {
        events.schedule(.host(task, node: node.id, incarnation: node.incarnation), after: delay)
    }

    /// Usually short. Some delays let a whole move pass.
    func drawHostDelay() -> UInt64 {
        if let fixed = recorder.hostDelay { return fixed }
        let isSlow = options.script == nil && events.now < healsAt && diskStream.chance(1, in: 20)
        return diskStream.next() % (isSlow ? shape.electionNanoseconds : shape.hopNanoseconds)
    }

    // MARK: Destruction and erasure

    func begin(_ job: ClearStep.Job, on node: SimNode) {
        node.clearingCount += 1
        proceed(to: ClearStep(actions(of: job)[...], of: job), of: job, on: node)
    }

    /// The steps of `ReplicaDestruction` in their order, or one deletion for each span of a range.
    private func actions(of job: ClearStep.Job) -> [ClearStep.Action] {
        switch job {
        case .erase(let range): return RegionDescriptor.spansOfKeys(in: range).map { .delete($0) }
        case .secure: return [.flush]
        case .plant(_, let data): return [.plant(data), .flush]
        case .destroy(let old):
            let deletions: [ClearStep.Action] = old.spans.map { .delete($0) }
            let flush: [ClearStep.Action] = old.flushes ? [.flush] : []
            return flush + [.tombstone(old)] + deletions + [.deleteMetadata(old)] + flush
        }
    }

    /// A worker of the disk has reported the step as done.
    func finish(_ step: ClearStep, on node: SimNode) {
        guard node.isUp else { return }
        tally.clearSteps += 1
        note(node.id, .named("disk"), "has done the \(step.shown)")
        recorder.noteStep("\(step.action.name) \(node.id + 1)")
        if let point = options.clearCrash, point.step == tally.clearSteps {
            if point.losesUnflushed { node.disk.engine.crash() }
            let tail: SimDisk.Tail = point.losesUnflushed ? .lost : .kept
            return crash(node, tail: tail, downNanoseconds: shape.quickRestartNanoseconds)
        }
        targetStepOfMove(on: node)
        proceed(to: step.next, of: step.job, on: node)
    }

    private func proceed(to step: ClearStep?, of job: ClearStep.Job, on node: SimNode) {
        if let step { return schedule(.clear(step), on: node, after: drawHostDelay()) }
        node.clearingCount -= 1
        let event: PlacementEvent
        switch job {
        case .destroy(let destruction):
            node.disk.forget(destruction.group)
            node[destruction.group].forget()
            tally.countChange("destroyed")
            event = .destroyed(destruction.group)
        case .erase(let range): event = .erased(range)
        case .secure(let parts):
            recorder.noteStep("secured \(node.id + 1)")
            event = .secured(parts)
        case .plant(let seed, _): event = .planted(seed.group)
        }
        post(.shard(.placement(event)), to: node.place(0), from: -1, delay: 0)
    }

    // MARK: Periodic work

    /// Like a real host, it hands the time to the compactions only now and then.
    private func measure(_ node: SimNode) {
        guard let pause = shape.placement?.reportPause else { return }
        schedule(.measure, on: node, after: 3 * pause.wholeNanoseconds)
        node.timeOfExpiry = node.cores[0].timeOfExpiry(at: node.clock.now(at: events.now))
        checkSizes(on: node)
        guard hasLargeRegions, splits.hasBegun, events.now < healsAt else { return }
        // The first loop of the odd stores never rests.
        let times = node.cores.map { core -> Duration in
            core.index == 0 && node.id.isMultiple(of: 2) ? events.now.since(.origin) : .zero
        }
        arrives(node.place(0), .shard(.placement(.timed(times))))
    }

    /// - Parameter border: the region with this key counts as too large, and has its middle there.
    func checkSizes(on node: SimNode, oversizedAround border: Key? = nil) {
        let (core, now) = (node.cores[0], node.clock.now(at: events.now).instant)
        guard let visit = node.sizeChecks.begin(on: core.units.shard, at: now) else { return }
        do {
            let view = node.disk.engine.latest
            let found = try visit.examined(clock: { now }) { region, limit in
                if let border { return region.range.contains(border) ? border : nil }
                guard hasLargeRegions, splits.hasBegun, events.now < healsAt else { return nil }
                let key = try SplitPoint.find(in: region, above: limit, view: view) {
                    (range) throws(StorageError) in try scaledBytes(of: range, on: node)
                }
                if key != nil { tally.countChange("too large") }
                return key
            } bytes: { region, _ in
                min(try scaledBytes(of: region.range, on: node), Self.scaledBytesMax)
            }
            for event in node.sizeChecks.end(found, on: core.units.shard, at: now) {
                arrives(node.place(0), .shard(event))
            }
        } catch {
            violate(.durability, "the regions of node \(node.id) cannot be measured: \(error)")
        }
    }

    private func scaledBytes(of range: KeyRange, on node: SimNode) throws(StorageError) -> UInt64 {
        let content = try ReplicasEqual.content(
            of: node.disk.engine, in: RegionDescriptor.spansOfKeys(in: range))
        let byteCount = content.reduce(0) { $0 + $1.key.bytes.count + $1.value.count }
        return UInt64(byteCount) * Self.sizeScale
    }

    /// The engine drops the values that have expired for all local regions.
    func compact(_ node: SimNode) {
        let present = node.cores.first?.timeOfExpiry(at: node.clock.now(at: events.now))
        guard let wall = shape.placement == nil ? present : node.timeOfExpiry else { return }
        note(node.id, .named("disk"), "drops what expired before \(wall.milliseconds)")
        guard node.disk.failure == nil, node.disk.failsNext == nil else { return }
        do throws(StorageError) {
            if shape.placement != nil { try checkCompaction(upTo: wall, on: node) }
            try node.disk.compact { RawRecord.isExpired($0, at: wall) }
        } catch {
            note(node.id, .named("disk"), "cannot compact: \(error)")
        }
    }
}
