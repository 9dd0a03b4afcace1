/// A membership as a nested message; see `records.proto`. The version is in the record that
/// contains it.
package import Base
internal import Raft

extension Membership {
    package func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, replicas: voters.ids)
            bytes.appendField(2, replicas: outgoing.ids)
            bytes.appendField(3, replicas: learners)
            bytes.appendField(4, replicas: learnersNext)
            bytes.appendField(5, varint: UInt64(self.number))
        }
    }

    package init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        let start = reader.offset
        var voters: [UInt64] = []
        var outgoing: [UInt64] = []
        var learners: [UInt64] = []
        var learnersNext: [UInt64] = []
        var number: UInt32 = 0
        while let field = try reader.next() {
            switch field.number {
            case 1: try reader.numbers(field, into: &voters)
            case 2: try reader.numbers(field, into: &outgoing)
            case 3: try reader.numbers(field, into: &learners)
            case 4: try reader.numbers(field, into: &learnersNext)
            case 5: number = UInt32(clamping: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
        self.init(
            voters: voters.map(ReplicaID.init), outgoing: outgoing.map(ReplicaID.init),
            learners: learners.map(ReplicaID.init), learnersNext: learnersNext.map(ReplicaID.init),
            number: number)
        // The quorum calculation and the rules for membership changes require this.
        guard self.learners.allSatisfy({ !isVoter($0) }),
            self.learnersNext.allSatisfy({ outgoingOnly($0) }),
            !isJoint || !self.voters.isEmpty
        else {
            throw DecodeError(
                expected: "a membership in which no replica has two roles", offset: start)
        }
        guard everyone.count <= Membership.replicasMax else {
            throw DecodeError(
                expected: "a membership of at most \(Membership.replicasMax) replicas",
                offset: start)
        }
    }

    private func outgoingOnly(_ id: ReplicaID) -> Bool {
        outgoing.contains(id) && !voters.contains(id)
    }
}

extension Bytes {
    /// Writes a packed field. Hot path: the generic function is not specialised across modules.
    fileprivate mutating func appendField(_ number: UInt32, replicas: [ReplicaID]) {
        guard !replicas.isEmpty else { return }
        appendMessage(number) { for id in replicas { $0.appendVarint(id.number) } }
    }
}
