/// The hub during the `Probation` of its store, and as the witness of other stores' lineages.
///
/// On probation no connection opens in either direction, so no unit sends or receives anything.
internal import Base
internal import Logging
internal import NIOCore
internal import Node
internal import Peers
internal import Replication
internal import RocksStorage
internal import Storage

extension PeerHub {
    // MARK: This store

    /// Asks the stores to which the start has begun to connect.
    func beginProbation() {
        probation = Probation(asking: Set(clients.keys), isMoved: settings.lineages.isSuspect)
        followProbation(after: nil)
        if settings.lineages.isSuspect { askAboutRemovals() }
    }

    /// An operator may remove an awaited store at any time.
    private func askAboutRemovals() {
        guard let probation, isStarted else { return }
        if !probation.awaited.isEmpty { for client in clients.values { client.askAgain() } }
        _ = loop.schedule(at: Clocks.monotonic() + Limits.removalAskPause) {
            self.askAboutRemovals()
        }
    }

    func take(_ answer: Probation.Answer, from store: StoreID) {
        let before = probation?.state
        probation?.take(answer, from: store, at: Clocks.monotonic())
        followProbation(after: before)
    }

    private func followProbation(after before: Probation.State?) {
        guard let state = probation?.state, isStarted else { return }
        let own = settings.identity.store
        switch state {
        case .asking:
            guard settings.lineages.isSuspect else { break }
            refuseKeys("This data directory was copied or moved, and is being checked. Try again.")
        case .occupied:
            refuseKeys("Another process of store \(own) is still connected. Ask another node.")
        case .waiting(let stores):
            let reason =
                "This data directory was copied or moved, and store \(stores[0]) cannot be asked "
                + "whether it is the newest one. Start that store, or remove it if it is lost "
                + "(martlet stores --remove \(stores[0])). Or, if no other directory of "
                + "store \(own) has run since or ever will, restart this node after: touch "
                + "\(settings.lineages.directory.path)/\(DataDirectory.movedName)"
            if state != before { logger.warning("\(reason)", metadata: ["event": "data_moved"]) }
            refuseKeys(reason)
        case .duplicate: giveWay("it is a copy: another process runs as store \(own)")
        case .passed:
            probation = nil
            table.lineages.pass()
            // No store may hear of a start that this one could forget.
            settings.lineages.save(table.lineages) { [self] error in
                guard let error else { return later { $0.endProbation() } }
                logger.error(
                    "this start cannot be recorded, so the node stops",
                    metadata: [
                        "event": "store_failed", "error": "\(error)",
                        "try": "\(FailureCause(error).advice)",
                    ])
                settings.failed(.store(error))
            }
        }
    }

    private func endProbation() {
        guard isStarted else { return }
        isOnProbation = false
        if isRefusingKeys { tellGateways(.outside(nil)) }
        for client in clients.values { client.connectAnew() }
    }

    private func refuseKeys(_ reason: String) {
        isRefusingKeys = true
        tellGateways(.outside(OutsideClaim(reason: reason, refusesKeys: true)))
    }

    /// Ends all traffic and then the node, because its directory is not that of the store.
    func giveWay(_ reason: String) {
        later { hub in
            guard hub.isStarted else { return }
            hub.refuseKeys("This node stops because of its data directory: \(reason).")
            hub.isOnProbation = true
            for name in hub.inbound.keys { hub.cut(name, "This node stops.") }
            hub.stop()
            hub.settings.failed(.copied(reason))
        }
    }

    /// How far this store has come.
    var ownMark: Lineage.Mark? {
        table.lineages.own.mark(at: settings.lineages.log.syncedPosition)
    }

    // MARK: Other stores

    func note(_ mark: Lineage.Mark, of store: StoreID) {
        if table.lineages.note(mark, of: store) { saveLineages() }
    }

    /// One write at a time, so that a slow disk collects no queue.
    func saveLineages() {
        guard table.lineages != savedLineages, !isSavingLineages || !isStarted else { return }
        let record = table.lineages
        isSavingLineages = true
        settings.lineages.save(record) { [self] error in
            later { hub in
                hub.isSavingLineages = false
                guard let error else { return hub.savedLineages = record }
                hub.logger.error(
                    "the marks of other stores cannot be saved; this is tried again",
                    metadata: ["event": "lineage_unwritten", "error": "\(error)", "try": "df -h"])
            }
        }
    }
}
