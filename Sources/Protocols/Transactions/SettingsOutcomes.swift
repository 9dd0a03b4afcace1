/// Where the outcomes of named changes of the settings are recorded.
///
/// They are anchored at the highest key, because they have to be in one log entry with the settings
/// in region 1, which is the last region. They stay with region 1 when it becomes the system region
/// and loses that key. So no other request may use the highest key as its anchor.
package import Base

package enum SettingsOutcomes {
    package static let anchor = Key(Bytes(repeating: 0xFF, count: Limits.keyBytes))

    /// The stored keys. They lack the verdicts at that anchor, whose names begin with a zero.
    package static let stored: KeyRange = {
        var prefix = [OutcomeSpace.prefix]
        VersionedSpace.append(anchor.bytes, to: &prefix)
        return KeyRange(start: Key(prefix + [1]), end: Key(prefix).prefixSuccessor)
    }()
}

extension Transaction {
    /// Whether it is a named change of the settings, or a question about the outcome of one.
    package var hasSettingsOutcome: Bool {
        guard identity?.anchor == SettingsOutcomes.anchor else { return false }
        if case .configure? = then.first { return true }
        return isQuestion
    }
}
