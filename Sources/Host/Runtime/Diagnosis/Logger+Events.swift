/// The texts of the events about the disk, and about the requests of operators.
internal import API
internal import Base
internal import Logging
internal import Node
internal import Telemetry

extension Logger {
    func log(_ change: DiskEvents.Change) {
        switch change {
        case .full:
            warning(
                "the disk is full, so this store refuses writes that need space",
                metadata: ["event": "disk_full", "try": "martlet du   # delete keys, or add space"])
        case .freed:
            notice("the disk has space for writes again", metadata: ["event": "disk_freed"])
        case .slow(let count):
            warning(
                "syncs of the log took more than \(DiskEvents.slowMilliseconds) ms",
                metadata: [
                    "event": "disk_slow", "count": .stringConvertible(Int(clamping: count)),
                    "try": "iostat -x 1   # is the disk busy or failing?",
                ])
        case .writesStopped:
            warning(
                "writes wait for flushes and compactions, which lack disk or processor time",
                metadata: [
                    "event": "writes_stopped",
                    "try": "martlet top --callers; iostat -x 1   # reduce the load, or drain",
                ])
        case .writesResumed:
            notice("the store takes writes again", metadata: ["event": "writes_resumed"])
        }
    }

    /// Logs a request that has changed the cluster, or may have: its client has left, or its
    /// deadline has passed. A restore may change keys whatever its status is.
    /// - Parameter body: that of the response.
    func logChange(_ note: AuditNote, status: Int, body: Bytes) {
        let isUnknown =
            status == AccessHost.clientLeft || status == ProblemCode.outcomeUnknown.status
        guard note.isAdmitted, note.route.isRecorded(note.method),
            status < 300 || isUnknown || note.route == .restore
        else { return }
        let (event, text) = Self.describe(note, status: status)
        var metadata: Metadata = [
            "event": "\(event)", "from": "\(note.address)", "method": "\(note.method.name)",
            "route": "\(note.route.template)", "status": .stringConvertible(status),
        ]
        metadata["caller"] = note.token.map { "\($0)" }
        metadata["caller_subject"] = note.callerSubject.map { "\($0)" }
        metadata["subject"] = note.subject.map { "\($0)" }
        if note.route == .settings, status == 200 {
            metadata["settings"] = "\(SupportReport.words(ofSettings: body))"
        }
        let message: Message = "\(text)\(isUnknown ? " (the outcome is unknown)" : "")"
        if note.isDryRun { metadata["dry_run"] = "true" }
        guard note.route == .restore, status >= 300, !note.isDryRun else {
            return notice(message, metadata: metadata)
        }
        metadata["try"] = "martlet restore --list   # its range may still be closed"
        warning(message, metadata: metadata)
    }

    private static func describe(_ note: AuditNote, status: Int) -> (event: String, text: String) {
        let change = note.method == .delete ? "removed" : "set"
        let restore = note.isDryRun ? "the dry run of a restore" : "a restore"
        return switch note.route {
        case .backup: ("backup_started", "a backup has begun")
        case .restore where status == AccessHost.begun: ("restore_started", "\(restore) has begun")
        case .restore: ("restore_ended", "\(restore) has \(status < 300 ? "ended" : "failed")")
        case .restoreByID: ("restore_ended", "a restore was abandoned")
        case .settings: ("settings_changed", "the settings were changed")
        case .token: ("token_changed", "a token was \(change)")
        case .quota: ("quota_changed", "a quota was \(change)")
        case .index: ("index_changed", "an index was \(change)")
        case .stores: ("store_admitted", "a new store was admitted")
        case .request: ("request_cancelled", "a request was cancelled")
        case .log: ("log_changed", "the settings of the log were changed")
        case .failpoint, .failpoints: ("failpoint_changed", "a failpoint was \(change)")
        default: ("cluster_changed", "an operator has changed stores or regions")
        }
    }
}
