/// Chooses the settings, quotas and tokens for one moment of an archive, and says where they may
/// differ from those of that moment.
///
/// It takes the first configuration that was read after the moment. The one before it could have a
/// token that was already revoked.
internal import API
internal import Base
package import CommandSupport
internal import Settings
internal import Terminal
internal import Transactions

package struct MomentConfiguration {
    /// The last mark from before the moment, and the first one from then on.
    private var before: ConfigurationMark?
    private var after: ConfigurationMark?

    private(set) var saved: SavedConfiguration?
    /// Why the object of this moment cannot be read. The keys do not need it.
    package private(set) var damage: CommandFailure?
    private var doubts: [Diagnosis] = []

    /// Warns a user who restores or exports the tokens or the configuration.
    package func reportDoubts() {
        for doubt in doubts { report(doubt, format: .text) }
    }

    /// Takes the marks of the segments in their order.
    mutating func note(_ mark: ConfigurationMark?, for moment: Timestamp) {
        guard let mark else { return }
        if mark.checked >= moment {
            after = after ?? mark
        } else if mark.checked >= before?.checked ?? .zero {
            before = mark
        }
    }

    /// - Parameter header: the header of the raw backup, which gets the tokens of the moment.
    mutating func load(
        _ plan: ArchivePlan, of archive: Archive, into header: inout BackupHeader
    ) throws(CommandFailure) {
        var tokensChecked = plan.raw.version
        defer { if header.tokens != nil { noteAge(of: "tokens", tokensChecked, plan) } }
        if before == nil, after?.checked != plan.version { try noteBase(plan, of: archive) }
        guard let mark = after ?? before else { return }
        let found: ArchivedConfiguration
        do { found = try archive.configuration(mark, of: plan.timeline) } catch {
            guard error.concernsOneObject else { throw error }
            (damage, header.tokens) = (error, nil)
            if var warning = error.diagnosis {
                warning.severity = .warning
                warning.fact += ", so this moment has no tokens, settings and quotas"
                report(warning, format: .text)
            }
            return
        }
        saved = found.saved
        noteAge(of: "settings and quotas", mark.checked, plan)
        guard mark.checked >= plan.raw.version else { return }
        if let tokens = found.tokens { (header.tokens, tokensChecked) = (tokens, mark.checked) }
        guard mark.checked > plan.version, let before, before.object != mark.object else { return }
        var changed = ["the configuration, whose earlier object is unreadable,"]
        do {
            changed = found.differences(from: try archive.configuration(before, of: plan.timeline))
        } catch {
            guard error.concernsOneObject else { throw error }
        }
        guard !changed.isEmpty else { return }
        doubt(
            "\(listOfNames(changed)) may have changed only after the moment: the state is that of "
                + mark.checked.wall.text,
            advice: "--at \(before.checked.rawValue)   # has the state before")
    }

    /// Notes the mark of the segment that ends at the full backup, just before the plan's segments.
    /// The moment does not need that segment, so only `martlet archive verify` reports its damage.
    private mutating func noteBase(_ plan: ArchivePlan, of archive: Archive) throws(CommandFailure)
    {
        let timeline = plan.timeline
        guard let base = timeline.segments.last(where: { $0.to == plan.kv.version }) else { return }
        do throws(CommandFailure) {
            let stored = try archive.store.get(base.name(in: timeline.folder))
            note(try archive.read(base, of: timeline, stored: stored).mark, for: plan.version)
        } catch {
            guard error.concernsOneObject else { throw error }
        }
    }

    private mutating func noteAge(of subject: String, _ checked: Timestamp, _ plan: ArchivePlan) {
        guard checked < plan.version else { return }
        doubt(
            "the \(subject) are those of \(checked.wall.text), and the moment is "
                + plan.version.wall.text, advice: "repeat the changes between these times")
    }

    private mutating func doubt(_ fact: String, advice: String) {
        doubts.append(Diagnosis(.warning, "not_of_the_moment", fact, advice: advice))
    }
}

extension CommandFailure {
    fileprivate var concernsOneObject: Bool { isDamage || isUnknownKey }
}

/// The first names of a list that may have thousands, for a message.
package func listOfNames(_ names: [String]) -> String {
    let shownMax = 20
    let shown = TextTable.printable(names.prefix(shownMax).joined(separator: ", "))
    return names.count > shownMax ? "\(shown) and \(names.count - shownMax) more" : shown
}
