/// The events of one store, in its data directory. They do not use Raft, because they matter most
/// when the cluster has no majority.
///
/// A thread that logs an event only adds it to a bounded list. The history's own thread writes it
/// at once, and syncs once per second. Events that a full or hung disk does not take stay in that
/// list, where readers find them too.
internal import API
internal import Base
internal import Dispatch
internal import Failpoints
internal import Injection
internal import Placement
internal import RocksStorage
internal import Sealing
internal import Synchronization
internal import Telemetry
internal import Terminal

package final class EventHistory: Sendable {
    struct Place: Sendable {
        var files: EventFiles
        var store: UInt64
        /// nil unless the store is encrypted.
        var keys: KeyRing?
        var failpoints: FailpointRegistry
        /// Called when writes begin to fail.
        var failed: @Sendable (any Error) -> Void
    }

    private struct State {
        /// nil until the store is open, and after its end.
        var place: Place?
        var ration = EventRation()
        /// JSON objects that still lack `store_id`, oldest first.
        var unwritten: [Bytes] = []
        var unwrittenBytes = 0
        var isClosed = false
        var isWriting = false
        var isFailing = false
        var isSynced = true
        var syncAt = Instant.origin
        var reads = 0
        var counts = ["notice": 0, "warning": 0, "error": 0]
        var dropped = 0
    }

    /// Each file holds about 20,000 events, and takes at most this share of a small disk.
    static let fileBytesMax: UInt64 = 4 << 20
    static let diskShare: UInt64 = 256
    /// About a thousand events.
    private static let unwrittenBytesMax = 256 << 10
    /// Longer texts are cut, because some come from other machines.
    private static let textBytesMax = 1_024
    /// Further reads are not answered, so that a hung disk collects no queue.
    private static let readsMax = 16
    /// How long a node that stops waits for a hung disk.
    private static let closeWait = DispatchTimeInterval.seconds(2)
    /// Any client can cause these, and would erase the others with them.
    private static let excluded: Set<String> = ["audit_omitted", "connection_cut_off"]

    private let state = Mutex(State())
    private let writer = DispatchQueue(label: "events")
    private let reader = DispatchQueue(label: "events-read")

    package init() {}

    /// Returns the time of the last event if the previous run has not recorded its end. Blocks.
    func open(_ place: Place) throws(EventFiles.Failure) -> WallTime? {
        defer { state.withLock { $0.place = place } }
        var last: StoredEvent?
        try place.files.readBackwards { line in
            last = place.event(in: line)
            return last == nil
        }
        return last?.name == "stopped" ? nil : last?.finding.time
    }

    func close() async {
        state.withLock { state in
            Self.noteOmitted(at: .distantFuture, in: &state)
            Self.keep(LogRecord(event: "stopped", "the node has stopped"), in: &state)
            (state.isClosed, state.syncAt) = (true, .origin)
        }
        await withCheckedContinuation { continuation in
            let isDone = Atomic(false)
            let end: @Sendable () -> Void = {
                if !isDone.exchange(true, ordering: .relaxed) { continuation.resume() }
            }
            writer.async {
                self.write()
                end()
            }
            DispatchQueue.global().asyncAfter(deadline: .now() + Self.closeWait, execute: end)
        }
        state.withLock { $0.place = nil }
    }

    // MARK: Writing

    /// Ignores a record that is no event, or that is about one request. It never blocks.
    func add(_ record: LogRecord) {
        guard case .text(let name)? = record.fields["event"], record.fields["request_id"] == nil,
            !Self.excluded.contains(name)
        else { return }
        state.withLock { state in
            state.counts[record.level, default: 0] += 1
            guard state.ration.admit(name, at: Clocks.monotonic()) else { return }
            Self.keep(record, in: &state)
            if !state.isFailing { startWriting(&state) }
        }
    }

    /// Records the counts of omitted events, syncs, and repeats a failed write.
    func passSecond() {
        state.withLock { state in
            Self.noteOmitted(at: Clocks.monotonic(), in: &state)
            if !state.unwritten.isEmpty || !state.isSynced { startWriting(&state) }
        }
    }

    private static func noteOmitted(at now: Instant, in state: inout State) {
        for (name, count) in state.ration.takeOmitted(at: now) {
            let record = LogRecord(
                event: "events_omitted", "further events within a minute were only counted",
                ["omitted": .text(name), "count": .number(count)])
            keep(record, in: &state)
        }
    }

    private static func keep(_ record: LogRecord, in state: inout State) {
        guard !state.isClosed else { return }
        func cut(_ text: String) -> String {
            String(decoding: text.hidingSecrets.utf8.prefix(textBytesMax), as: UTF8.self)
        }
        var record = record
        record.message = cut(record.message)
        for case (let name, .text(let text)) in record.fields {
            record.fields[name] = .text(cut(text))
        }
        let json = Bytes(record.json.utf8)
        // The oldest events stay, because they name the cause.
        guard state.unwrittenBytes + json.count <= unwrittenBytesMax else {
            return state.dropped += 1
        }
        state.unwritten.append(json)
        state.unwrittenBytes += json.count
    }

    private func startWriting(_ state: inout State) {
        guard state.place != nil, !state.isWriting, !state.isClosed else { return }
        state.isWriting = true
        writer.async { self.write() }
    }

    private func write() {
        let before = state.withLock { $0 }
        guard let place = before.place else { return }
        var failure: (any Error)?
        do {
            try place.failpoints.check(.eventsWrite)
            if !before.unwritten.isEmpty {
                try place.files.append(before.unwritten.map(place.line))
                state.withLock { state in
                    state.unwritten.removeFirst(before.unwritten.count)
                    state.unwrittenBytes -= before.unwrittenBytes
                    state.isSynced = false
                }
            }
            if before.isClosed || before.syncAt <= Clocks.monotonic() {
                try place.files.sync()
                state.withLock {
                    ($0.isSynced, $0.syncAt) = (true, Clocks.monotonic() + .seconds(1))
                }
            }
        } catch {
            failure = error
        }
        state.withLock { [hasFailed = failure != nil] state in
            (state.isWriting, state.isFailing) = (false, hasFailed)
            if !hasFailed, !state.unwritten.isEmpty { startWriting(&state) }
        }
        if let failure, !before.isFailing { place.failed(failure) }
    }

    // MARK: Reading

    /// - Parameter done: is called on any thread; with nil if the files cannot be read.
    func read(_ inquiry: Inquiry, done: @escaping @Sendable ([Finding]?) -> Void) {
        let hasRoom = state.withLock { state in
            guard state.reads < Self.readsMax else { return false }
            state.reads += 1
            return true
        }
        guard hasRoom else { return done(nil) }
        reader.async { [self] in
            let (place, unwritten) = state.withLock { ($0.place, $0.unwritten) }
            // The response lists a store whose files cannot be read among the missing ones.
            let findings = try? place?.find(inquiry, unwritten: unwritten)
            state.withLock { $0.reads -= 1 }
            done(findings)
        }
    }

    func measure(into scrape: inout Scrape) {
        let (counts, dropped) = state.withLock { ($0.counts, $0.dropped) }
        for (level, count) in counts { scrape.add(.events, UInt64(count), [level]) }
        scrape.add(.eventsDropped, UInt64(dropped))
    }
}

extension EventHistory.Place {
    /// Events may precede the number of a store that joins, so it is added last.
    private func complete(_ json: Bytes) -> Bytes {
        json.dropLast() + Bytes(",\"store_id\":\"\(store)\"}".utf8)
    }

    fileprivate func line(_ json: Bytes) -> Bytes {
        keys?.seal(line: complete(json)) ?? complete(json)
    }

    fileprivate func event(in line: Bytes) -> StoredEvent? {
        guard let keys else { return StoredEvent(line) }
        // A torn line is skipped.
        return (try? keys.unseal(line: line)).flatMap(StoredEvent.init)
    }

    fileprivate func find(
        _ inquiry: Inquiry, unwritten: [Bytes]
    ) throws(EventFiles.Failure) -> [Finding] {
        func isWanted(_ event: StoredEvent) -> Bool {
            inquiry.covers(event.finding.time, name: event.name)
                && !(inquiry.omitsNotices && event.isNotice)
        }
        var findings = unwritten.reversed().compactMap { StoredEvent(complete($0)) }
            .filter(isWanted).map(\.finding)
        // They may have been written since.
        let known = Set(findings)
        try files.readBackwards { line in
            if let event = event(in: line), isWanted(event), !known.contains(event.finding) {
                findings.append(event.finding)
            }
            return findings.count < inquiry.limit
        }
        return findings
    }
}

extension LogRecord {
    /// An event that only the history gets.
    init(event: String, _ message: String, _ fields: [String: Field] = [:]) {
        self.init(time: Clocks.wall(), level: "notice", message: message, fields: fields)
        self.fields["event"] = .text(event)
    }
}
