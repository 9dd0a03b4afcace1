/// The scenario commands for regions. A region is named by one of its keys: `b` is a raw key, and
/// `kv:b` a versioned one.
///
///     split b            asks the leader of the region with b to split it there
///     await splits       until all splits have a result
///     await split-entry  until a follower has received the entry of a split
///     await regions      until every region has a leader that serves; a violation if one has none
///     lead 2 of a        transfers the leadership of the region with a to store 2
///     cut 3 of a         no message of that region passes to or from node 3, until `heal`
///     regions            a line for each node, with the regions that it has
///     crash-unflushed 1  a power loss that loses all data since the last flush
///     upgrade 3          restarts the node of `set outdated 3` with the current program
///     read a z at 1      a batch of reads; also `count at 1` and `erase-all at 1`
internal import Base
internal import Node
internal import Raft
internal import Replication
internal import Storage

extension World {
    /// Returns false for any other command.
    func playRegions(_ verb: String, _ words: [String]) -> Bool {
        let node = nodes.first { words.first == "\($0.id + 1)" }
        let named =
            words.count == 3 && words[1] == "of" ? region(named: words[2]) : nil
        switch (verb, node, named) {
        case ("split", _, _) where words.count == 1: split(border: border(words[0]))
        case ("await", _, _) where words == ["splits"]:
            waitFor("result") { operation.askedInRegions.isEmpty }
        case ("await", _, _) where words == ["regions"]:
            waitFor("leaders") { liveGroups.allSatisfy { isServed($0) } }
            for group in liveGroups where !isServed(group) {
                violate(.liveness, "region \(group) has no leader")
            }
        case ("lead", let node?, let group?):
            waitFor("leader") { isServed(group) }
            ask(.transfer(to: node.store), in: group)
            waitFor("leader") { operation.askedInRegions.isEmpty && isServed(group) }
        case ("cut", let node?, let group?):
            cut(group, at: node, for: shape.duration.wholeNanoseconds)
        case ("await", _, _) where words == ["split-entry"]:
            recorder.beginWait()
            waitFor("entry") { recorder.hasSplitAtFollower }
        case ("crash-unflushed", let node?, nil):
            node.disk.engine.crash()
            crash(node)
        case ("upgrade", let node?, nil): upgrade(node)
        case ("regions", nil, nil): for node in nodes { record(shownRegions(of: node)) }
        default: return false
        }
        return true
    }

    func region(named word: String) -> GroupID {
        word == "system" ? .first : regions.owner(ofStored: border(word))
    }

    func border(_ word: String) -> Key {
        let space: KeySpace = word.hasPrefix("kv:") ? .versioned : .raw
        return space.border(at: Key(utf8: String(word.dropFirst(space == .raw ? 0 : 3))))
    }

    private var liveGroups: [GroupID] {
        groups.ids.filter { regions.merged.freezes[$0] == nil || members.membership(of: $0) != nil }
    }

    private func isServed(_ group: GroupID) -> Bool {
        leader(of: group)?[group].status?.isServing == true
    }

    private func shownRegions(of node: SimNode) -> String {
        guard node.isUp else { return "\(node.id + 1) is down" }
        let all = node.replicas.compactMap(\.status).sorted {
            $0.region.range.start < $1.region.range.start
        }
        let shown = all.map { status in
            let keys = status.region.isInitialized ? status.region.rawRange.shown : "without data"
            return "\(status.role == .leader ? "leads" : "has") region \(status.group) \(keys)"
        }
        return "\(node.id + 1) " + shown.joined(separator: ", ")
    }
}
