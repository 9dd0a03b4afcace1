/// The relations between limits on which the code relies. Every start checks them.

extension Limits {
    package static func checkRelations() {
        invariant(valueBytes * 4 / 3 + 64 < bodyBytes, "a value in base64 fits a body")
        invariant(keyBytes * 3 + 1024 < targetBytes, "a percent-encoded key fits a target")
        invariant(bytesPerPage < batchAnswerBytes, "one page fits a batch's answer")
        invariant(valueBytes <= bytesPerPage, "one entry fits a page")
        invariant(requestBytes < unsyncedBytes, "flow control comes before refusal")
        invariant(bodyBytes * 2 <= heldBytesPerCoreMin, "two bodies fit a core")
        invariant(batchAnswerBytes * 2 <= heldBytesPerCoreMin, "two answers fit a core")
        invariant(logBytesForFollowers < logBytesBesideSnapshot, "a snapshot keeps more of the log")
        invariant(unsyncedBytes < peerRecordBytes, "an entry of any turn fits a record")
        invariant(slowSync < slowSyncsApart && slowSyncsApart < slowDiskHold, "slowness can last")
        invariant(peerPingInterval * 4 <= peerSilence, "one lost ping breaks nothing")
        invariant(peerPauseMax * 2 <= outsideFor, "one lost call does not make a store ready")
        let tries = (snapshotPatience + snapshotPause) * snapshotLosses
        invariant(tries < snapshotKept, "a transfer goes on where it broke")
        invariant(entriesScannedInline < entriesVisitedInline, "a scan on a loop may be answered")
        invariant(rangeDeletesPerRun <= readsWaitingPerCoreMin, "a batch does not refuse itself")
        invariant(streamsPerConnection <= readsWaitingPerCoreMin, "nor does a connection")
        invariant(readsWaitingPerCoreMin <= readsWaiting, "a core has no more than the node")
        invariant(entriesPerPageDefault <= entriesPerPage, "the default page is a legal page")
    }
}
