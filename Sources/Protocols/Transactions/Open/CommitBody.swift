/// Identifies the body of the commit of an open transaction by its content, so that a repetition
/// may have other spaces or another encoding. Frozen, because outcomes record it.
package import Base
internal import JSONPatches

extension Transaction {
    /// - Parameter newKeys: the keys of its puts with `must_be_absent`.
    package func fingerprintAsBody(newKeys: [Key]) -> Fingerprint {
        var text = Bytes()
        func add(_ tag: UInt8, _ key: Key, _ value: Bytes = [], _ numbers: [UInt64] = []) {
            let content = Fingerprint(of: value)
            text.append(tag)
            text.appendPrefixed(key.bytes)
            text.appendUInt64(content.high ^ content.low)
            text.appendVarint(UInt64(numbers.count))
            for number in numbers { text.appendVarint(number) }
        }
        func add(_ tag: UInt8, _ range: KeyRange) {
            add(tag, range.start, range.end?.bytes ?? [], [range.end == nil ? 0 : 1])
        }
        for operation in then {
            // The other operations of a commit are deletes.
            if case .put(let key, let value, let seconds, _) = operation {
                add(0, key, value, seconds.map { [$0] } ?? [])
            } else if let range = operation.extent {
                add(1, range)
            }
        }
        for one in comparisons {
            switch one.expectation {
            case .present: add(2, one.key)
            case .absent: add(3, one.key)
            case .value(let value): add(4, one.key, value)
            case .otherValue(let value): add(5, one.key, value)
            case .anyVersion(let versions): add(6, one.key, [], versions.map(\.rawValue))
            case .noVersion(let versions): add(7, one.key, [], versions.map(\.rawValue))
            case .number(let order, let bound):
                add(8, one.key, [], [order.rawValue, UInt64(bitPattern: bound)])
            case .member(let test):
                add(12, one.key, test.path)
                add(13, Key(utf8: test.operation.rawValue), test.value ?? [])
            case .noRow: invariant(false, "a commit compares no range")
            }
        }
        if let readSet {
            add(9, .least, [], [readSet.version.rawValue])
            for key in readSet.keys { add(10, key) }
            for range in readSet.ranges { add(11, range) }
        }
        for key in newKeys { add(14, key) }
        return Fingerprint(of: text)
    }
}
