/// The member `survival` of `/v1/stores` in words: what each kind of loss would do to the cluster.
internal import Base
internal import CommandSupport
internal import Placement
internal import Replication
internal import Settings
internal import Terminal

struct SurvivalView {
    private let view: ClusterView
    private let survival: AnswerObject

    /// Returns nil if the response has no such member.
    init?(_ view: ClusterView) {
        guard let survival = view.survival else { return nil }
        (self.view, self.survival) = (view, survival)
    }

    /// Prints the warnings.
    /// - Returns: whether the cluster passes, which it always does unless the check is strict.
    static func check(_ view: ClusterView?, isStrict: Bool) -> Bool {
        let own = view.flatMap { SurvivalView($0) }
        var warnings = own?.warnings ?? []
        if isStrict, own?.survival.count("fewest_copies") == nil {
            warnings.append(
                Diagnosis(
                    .warning, "survival_unknown", "it is not known what the cluster would survive",
                    advice: "again when all regions have leaders")
            )
        }
        for warning in warnings { report(warning, format: .text) }
        return !isStrict || warnings.isEmpty
    }

    private var warnings: [Diagnosis] {
        survival.objects("warnings").map { warning in
            func text(_ name: String) -> String { TextTable.printable(warning.text(name) ?? "") }
            return Diagnosis(.warning, text("code"), text("detail"), advice: text("advice"))
        }
    }

    var facts: [(name: String, value: String)] {
        var all = [("loss of a store", lossOfStore), ("loss of a zone", lossOfZone)]
        let domains = Dictionary(grouping: survival.objects("domains")) { $0.text("label") ?? "" }
        for (label, own) in domains.sorted(by: { $0.key < $1.key }) {
            all.append(("loss of a \(TextTable.printable(label))", Self.loss(of: own)))
        }
        all += [("loss of all nodes", lossOfAll), ("not encrypted", plain)]
        let copies = survival.text("fewer_copies").map { [("copies", $0)] } ?? []
        return (all + copies).map { ($0, TextTable.printable($1)) }
    }

    private var lossOfStore: String {
        let tolerated = view.toleratedFailures()
        if tolerated > 0 { return "writes go on; \(counted(tolerated, "store")) may fail" }
        if view.health == .unknown { return "unknown" }
        return survival.count("fewest_copies") == 1
            ? "the only copy may be lost" : "writes may stop"
    }

    private var lossOfZone: String {
        let zones = survival.objects("zones")
        return zones.isEmpty ? "unknown; no store has the label zone" : Self.loss(of: zones)
    }

    private static func loss(of domains: [AnswerObject]) -> String {
        let verdicts: [(Bool?, String)] = [
            (false, "writes stop without"), (true, "writes go on without"), (nil, "unknown for"),
        ]
        return verdicts.compactMap { mayFail, words in
            let names = domains.filter { $0.flag("may_fail") == mayFail }.compactMap {
                $0.text("name")
            }
            return names.isEmpty ? nil : "\(words) \(names.joined(separator: " or "))"
        }.joined(separator: "; ")
    }

    private var lossOfAll: String {
        guard let archive = survival.object("archive") else {
            let backup = survival.text("backup_sent_at").map { "; a backup was sent at \($0)" }
            return "no archive has reported" + (backup ?? "")
        }
        guard let age = archive.count("age_seconds") else {
            return "the archive has no restorable moment yet"
        }
        let gap = archive.text("gap_after").map { "; it has a gap after \($0)" }
        return "the archive restores the state of \(Duration.seconds(age).roughText) ago"
            + (gap ?? "")
    }

    private var plain: String {
        func parts(_ isEncrypted: Bool?) -> String? {
            var names = view.stores.filter { $0.isEncrypted == isEncrypted }.map {
                "store \($0.id)"
            }
            if names.count > 1, names.count == view.stores.count { names = ["all stores"] }
            if let archive = survival.object("archive"), archive.flag("encrypted") == isEncrypted {
                names.append("the archive")
            }
            return names.isEmpty ? nil : names.joined(separator: ", ")
        }
        let found = [parts(false), parts(nil).map { "unknown for \($0)" }].compactMap { $0 }
        return found.isEmpty ? "nothing" : found.joined(separator: "; ")
    }
}
