/// The scenario commands for quotas, and their survey, which takes one instant and no messages.
///
///     quota set a 10 at 2    the versioned keys that begin with a may take 10 bytes
///     quota remove a at 2
///     quota list at 2
///
/// Each waits for its answer, and shows the quotas.
internal import Base
internal import Node
internal import Placement
internal import Raft
internal import Replication
internal import Storage

extension World {
    /// Far from the numbers of the operator's requests.
    static let quotaTicket: UInt64 = 1 << 62

    func playQuotas(_ words: [String]) -> Bool {
        guard let node = nodes.first(where: { words.last == "\($0.id + 1)" }) else { return false }
        let request: QuotaRequest
        switch (words[0], words.count) {
        case ("list", 3): request = .list
        case ("remove", 4): request = .remove(words[1])
        case ("set", 5):
            guard let bytes = UInt64(words[2]) else { return false }
            let prefix = Key(utf8: words[1])
            request = .set(Quota(words[1], space: .versioned, prefix: prefix, bytes: bytes))
        default: return false
        }
        let event = PlacementEvent.asked(
            number: Self.quotaTicket, .quotas(request), wait: Limits.leaderWait)
        post(.shard(.placement(event)), to: node.place(0), from: -1, delay: 0)
        waitForStep("quotas")
        return true
    }

    func answeredAboutQuotas(_ answer: AdminAnswer) {
        record("quotas: \(answer.shown)")
        recorder.noteStep("quotas")
    }

    /// Like a real host, it asks other stores only in an active cluster.
    func surveySizes(_ ranges: [KeyRange], from asker: SimNode) {
        let isAlone = asker.cores[0].units.shard.clusterState == nil
        let asked = isAlone ? [asker] : nodes.filter(\.hasStore)
        var survey = Survey(.sizes(ranges), to: Set(asked.map(\.store)))
        for node in asked where node.isListening {
            guard node === asker || network.passes(Link(from: node.id, to: asker.id)) else {
                continue
            }
            let spans = node.cores[0].units.shard.spansToMeasure(isAlone: isAlone)
            var answer = Survey.Answer()
            answer.coverage = Coverage(of: spans.current, around: ranges)
            answer.sizes = ranges.map { bytes(in: spans.all.map($0.intersection), on: node) }
            survey.take(answer, from: node.store)
        }
        post(.shard(.placement(.sizesSurveyed(survey))), to: asker.place(0), from: -1, delay: 0)
    }

    private func bytes(in ranges: [KeyRange], on node: SimNode) -> UInt64 {
        var byteCount = 0
        do throws(StorageError) {
            for range in ranges where !range.isEmpty {
                _ = try node.disk.engine.latest.scan(.raw, range, reverse: false, tier: .disk) {
                    byteCount += $0.count + $1.count
                    return .more
                }
            }
        } catch {
            violate(.durability, "the keys of node \(node.id) cannot be measured: \(error)")
        }
        return UInt64(byteCount)
    }
}
