/// A prewrite may wait only if its transaction has asked for no higher keys. Otherwise two commits
/// can wait for each other, which under faults would look like any other timeout.
package import Base

package struct WaitOrder {
    /// For each attempt without a finish, by its start timestamp: a key of its highest part so far.
    private var highest: [UInt64: Key] = [:]

    package init() {}

    /// - Parameter key: the least key that the prewrite locks.
    package mutating func notePrewrite(of part: CommitPart, at key: Key, canWait: Bool) -> String? {
        let top = max(key, highest[part.start] ?? key)
        highest[part.start] = top
        return canWait && key < top
            ? "\(part) may wait for \(key.shown) while another part locks \(top.shown)" : nil
    }

    package mutating func noteFinish(of start: UInt64) { highest[start] = nil }
}
