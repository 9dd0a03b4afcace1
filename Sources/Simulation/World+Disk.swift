/// Schedules the writes, reports, flushes and failures of a node's disk.
internal import Base
internal import Node
internal import Raft
internal import Regions
internal import Storage

extension World {
    /// Records the entries that a node submits to its log.
    func note(_ items: [SimDisk.LogItem], _ node: SimNode) {
        for case .append(_, let append) in items {
            for (offset, record) in append.records.enumerated() {
                let index = append.write.firstIndex + LogIndex(offset)
                node.logged = index
                node.firstLogged = min(node.firstLogged, index)
                noteEntry(record, at: index, node)
                node.unappliedBytes += batch(record, index)?.byteCount ?? 0
            }
        }
    }

    /// A snapshot is written to the data first. Later log items wait for it.
    func submit(_ items: [SimDisk.LogItem], _ node: SimNode) {
        let (log, data) = node.disk.split(items, at: events.now)
        if !log.isEmpty, node.disk.submit(log) { scheduleWrite(.log, node) }
        if !data.isEmpty, node.disk.submit(data) { scheduleWrite(.data, node) }
    }

    func scheduleWrite(_ part: SimDisk.Part, _ node: SimNode) {
        let latency: UInt64
        switch part {
        case .log:
            // Slow syncs end with the faults, because they make a leader step down and refuse
            // requests.
            let isSlow =
                shape.slowSyncEvery > 0 && diskStream.chance(1, in: shape.slowSyncEvery)
                && events.now < healsAt
            let usual =
                (1_000 + diskStream.next() % (shape.syncMicroseconds * 1_000)) * (isSlow ? 100 : 1)
            latency = node.syncTakes ?? usual
        case .data:
            let usual = 1_000 + diskStream.next() % (shape.applyMicroseconds * 1_000)
            latency = node.applyTakes ?? usual
        }
        events.schedule(
            .writes(part, node: node.id, incarnation: node.incarnation), after: latency)
    }

    func writes(_ part: SimDisk.Part, _ node: SimNode, _ incarnation: Int) {
        guard node.isUp, node.incarnation == incarnation else { return }
        switch part {
        case .log: if !writesLog(node) { return }
        case .data:
            let items = node.disk.dataQueue.underWay
            node.disk.writeData()
            if node.disk.failure == nil { checkApplied(items, node) }
        }
        events.schedule(
            .reports(part, node: node.id, incarnation: node.incarnation),
            after: diskStream.next() % 200_000)
    }

    /// Returns false if the node crashes during the write.
    private func writesLog(_ node: SimNode) -> Bool {
        syncCount += 1
        let isThePoint = options.crashPoint?.sync == syncCount
        if isThePoint, let moment = options.crashPoint?.moment, moment != .after {
            let tails: [CrashPoint.Moment: SimDisk.Tail] = [.before: .lost, .during: .kept]
            crash(node, tail: tails[moment] ?? .drawn)
            return false
        }
        if let awaited = node.crashesAtSync, events.now < healsAt,
            awaited == .any || deletesRange(node.disk.logQueue.underWay)
        {
            crash(node)
            return false
        }
        node.disk.writeLog()
        note(node.id, .named("disk"), "sync \(syncCount) is done")
        if isThePoint { crash(node) }
        return !isThePoint
    }

    private func deletesRange(_ items: [SimDisk.LogItem]) -> Bool {
        for case .append(_, let append) in items {
            for offset in append.records.indices {
                let batch = batch(
                    append.records[offset], append.write.firstIndex + LogIndex(offset))
                if batch?.operations.contains(where: { $0.kind == .deleteRange }) == true {
                    return true
                }
            }
        }
        return false
    }

    func reports(_ part: SimDisk.Part, _ node: SimNode, _ incarnation: Int) {
        guard node.isUp, node.incarnation == incarnation else { return }
        var told: [(core: Int, event: Event)]
        switch part {
        case .log: told = node.disk.reportLog()
        case .data:
            let report = node.disk.reportData(at: events.now)
            told = report.told
            if !report.log.isEmpty { submit(report.log, node) }
        }
        for (core, event) in told {
            if case .applied(_, let index) = event { noteApplied(index, node) }
            if part == .log, options.hostBug == .reportedBeforeWrite { continue }
            post(event, to: node.place(core), .shard, from: -1, delay: 0)
        }
        settle(node)
        let goesOn = part == .log ? node.disk.takeNextLog() : node.disk.takeNextData()
        if goesOn { scheduleWrite(part, node) }
        stops(node)
    }

    private func noteApplied(_ index: LogIndex, _ node: SimNode) {
        for applied in node.applied + 1..<index + 1 {
            // Entries from before the restart were never counted.
            if applied <= node.logged { node.unappliedBytes -= bytesOfThisLife(applied, node) }
        }
        node.applied = index
    }

    private func bytesOfThisLife(_ index: LogIndex, _ node: SimNode) -> Int {
        guard index >= node.firstLogged, let record = node.entries[index] else { return 0 }
        return batch(record, index)?.byteCount ?? 0
    }

    /// Reports a disk failure to the units and stops the node, as `Runtime` does.
    private func stops(_ node: SimNode) {
        guard let failure = node.disk.failure, !node.hasFailed else { return }
        node.hasFailed = true
        note(node.id, .named("disk"), "has failed: \(failure)")
        for core in node.cores {
            for unit in [UnitAddress.Unit.gateway, .shard] {
                post(.storeFailed(failure), to: node.place(core.index), unit, from: -1, delay: 0)
            }
        }
        events.schedule(
            .stops(node: node.id, incarnation: node.incarnation),
            after: 1_000_000 + diskStream.next() % 20_000_000)
    }

    // MARK: Flushes

    func scheduleFlush(_ node: SimNode) {
        guard shape.flushMilliseconds > 0, events.now < healsAt else { return }
        events.schedule(
            .flushes(node: node.id, incarnation: node.incarnation),
            after: diskStream.next() % (shape.flushMilliseconds * 2_000_000))
    }

    func flushes(_ node: SimNode, _ incarnation: Int) {
        guard node.isUp, node.incarnation == incarnation, node.disk.failure == nil else { return }
        do throws(StorageError) {
            if let index = try node.disk.flush(), index > node.flushed {
                node.flushed = index
                note(node.id, .named("disk"), "is flushed up to entry \(index)")
                post(
                    .flushed(SimNode.group, through: index), to: node.place(0), .shard, from: -3,
                    delay: 1_000_000)
            }
        } catch {
            violate(.durability, "the applied record cannot be read: \(error)")
        }
        scheduleFlush(node)
    }
}
