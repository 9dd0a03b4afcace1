/// The steps of two-phase commit and their outcomes between stores; see `peers.proto`.
internal import Base
internal import Commands
internal import Replication
internal import Transactions

enum CommitStepRecord {
    private enum Kind: UInt64 {
        case timestamp, prewrite, heartbeat, status, finish, grant, check, probe, listCells
    }

    static func append(_ step: CommitStep, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            if let id = step.lock { bytes.appendField(1, lock: id) }
            switch step {
            case .prewrite(let prewrite):
                bytes.appendField(2, varint: Kind.prewrite.rawValue)
                bytes.appendField(3, lock: prewrite.primary)
                TransactionRecord.append(prewrite.work, 4, to: &bytes)
                bytes.appendField(5, bool: prewrite.canWait)
                bytes.appendField(11, bool: prewrite.isAsync)
                bytes.appendField(20, bool: prewrite.mayOmitIntents)
                for key in prewrite.secondaries { bytes.appendField(12, optionalBytes: key.bytes) }
                bytes.appendField(13, optionalVarint: prewrite.revisedAt?.rawValue)
                bytes.appendField(40, writes: prewrite.writes)
                bytes.appendField(16, bool: prewrite.positions != nil)
                bytes.appendField(17, packed: prewrite.positions ?? [])
            case .probe(let probe):
                bytes.appendField(2, varint: Kind.probe.rawValue)
                ClaimRecord(probe).append(18, to: &bytes)
            case .listCells(let listing):
                bytes.appendField(2, varint: Kind.listCells.rawValue)
                ClaimRecord(listing).append(19, to: &bytes)
            case .heartbeat: bytes.appendField(2, varint: Kind.heartbeat.rawValue)
            case .status: bytes.appendField(2, varint: Kind.status.rawValue)
            case .check: bytes.appendField(2, varint: Kind.check.rawValue)
            case .finish(_, let verdict, let outcome):
                bytes.appendField(2, varint: Kind.finish.rawValue)
                bytes.appendField(6, varint: verdict.kind)
                bytes.appendField(7, varint: verdict.version?.rawValue ?? 0)
                bytes.appendField(8, bytes: outcome)
            case .finishLater(_, let version, let outcome):
                bytes.appendField(2, varint: Kind.finish.rawValue)
                bytes.appendField(6, varint: Verdict.committed(version).kind)
                bytes.appendField(7, varint: version.rawValue)
                bytes.appendField(8, bytes: outcome)
                bytes.appendField(105, bool: true)
            }
        }
    }

    /// A request for timestamps has the record of a step.
    static func append(_ step: TimestampStep, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch step {
            case .start: bytes.appendField(40, writes: [])
            case .commit(let writes): bytes.appendField(40, writes: writes)
            case .grant(let request):
                bytes.appendField(2, varint: Kind.grant.rawValue)
                bytes.appendField(9, varint: UInt64(request.count))
                bytes.appendField(10, packed: request.holds.map(\.version.rawValue))
                if request.holds.contains(where: { $0.kind != .named }) {
                    bytes.appendField(14, packed: request.holds.map(\.kind.rawValue))
                }
                bytes.appendField(40, writes: request.writes)
                bytes.appendField(15, bool: request.isBackground)
            }
        }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> Command {
        var reader = reader
        let start = reader.offset
        var (id, primary): (LockID?, LockID?) = (nil, nil)
        var (kind, verdict): (UInt64, UInt64) = (0, 0)
        var work = Transaction(then: [])
        var (canWait, isAsync, isLater, mayOmitIntents) = (false, false, false, false)
        var (secondaries, revisedAt) = ([Key](), Timestamp?.none)
        var (version, outcome, count) = (Timestamp.zero, Bytes(), 0)
        var (isBackground, storesResults, positions) = (false, false, [UInt64]())
        var (holds, uses): ([UInt64], [UInt64]) = ([], [])
        var writes: [KeyRange]?
        while let field = try reader.next() {
            switch field.number {
            case 1: id = try reader.lock(field)
            case 2: kind = try reader.varint(field)
            case 3: primary = try reader.lock(field)
            case 4: work = try TransactionRecord.read(reader.message(field))
            case 5: canWait = try reader.bool(field)
            case 6: verdict = try reader.varint(field)
            case 7: version = Timestamp(rawValue: try reader.varint(field))
            case 8: outcome = try reader.copied(field)
            case 9: count = try reader.count(field)
            case 10: try reader.numbers(field, into: &holds)
            case 14: try reader.numbers(field, into: &uses)
            case 11: isAsync = try reader.bool(field)
            case 12: secondaries.append(Key(try reader.copied(field)))
            case 13: revisedAt = Timestamp(rawValue: try reader.varint(field))
            case 15: isBackground = try reader.bool(field)
            case 16: storesResults = try reader.bool(field)
            case 17: try reader.numbers(field, into: &positions)
            case 18, 19:
                let claims = try ClaimRecord(reading: reader.message(field))
                let isProbe = field.number == 18
                return .commitStep(isProbe ? .probe(claims.probe) : .listCells(claims.listing))
            case 20: mayOmitIntents = try reader.bool(field)
            case 40: writes = try reader.writes(field)
            case 105: isLater = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        switch (Kind(rawValue: kind), id, primary) {
        case (.timestamp, _, _):
            guard let writes, !writes.isEmpty else { return .timestamps(.start) }
            return .timestamps(.commit(writes))
        case (.grant, _, _) where (1...Limits.timestampsPerGrant).contains(count):
            let held = zip(holds, uses + repeatElement(0, count: holds.count)).map {
                VersionUse(.init(rawValue: $1) ?? .named, of: Timestamp(rawValue: $0))
            }
            var request = TimestampRequest(count: count, holds: held, writes: writes ?? [])
            request.isBackground = isBackground
            return .timestamps(.grant(request))
        case (.prewrite, let id?, let primary?):
            var prewrite = Prewrite(id: id, primary: primary, work: work, canWait: canWait)
            (prewrite.isAsync, prewrite.secondaries) = (isAsync, secondaries)
            (prewrite.revisedAt, prewrite.writes) = (revisedAt, writes)
            prewrite.mayOmitIntents = mayOmitIntents
            if storesResults { prewrite.positions = positions }
            return .commitStep(.prewrite(prewrite))
        case (.heartbeat, let id?, _): return .commitStep(.heartbeat(id))
        case (.status, let id?, _): return .commitStep(.status(id))
        case (.check, let id?, _): return .commitStep(.check(id))
        case (.finish, let id?, _):
            let verdict = try Verdict(kind: verdict, version: version)
            let later = CommitStep.finishLater(id, version, outcome: outcome)
            let now = CommitStep.finish(id, verdict, outcome: outcome)
            return .commitStep(isLater && later.atOnce == now ? later : now)
        default: throw DecodeError(expected: "a complete step of a known kind", offset: start)
        }
    }
}

enum StepOutcomeRecord {
    private enum Kind: UInt64 {
        case undecided, timestamp, prepared, recorded, blocked, finished, granted, locked
        case probed, listed
    }

    static func append(_ outcome: StepOutcome, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch outcome {
            case .undecided: break
            case .prepared(let part):
                bytes.appendField(1, varint: Kind.prepared.rawValue)
                TransactionOutcomeRecord.append(part.outcome, 4, to: &bytes)
                bytes.appendField(5, optionalVarint: part.validUntil?.milliseconds)
                bytes.appendField(6, varint: part.excess?.rawValue ?? 0)
                bytes.appendField(8, optionalVarint: part.minCommit?.rawValue)
                bytes.appendField(12, varint: UInt64(part.undoneBytes))
                for claims in part.claims { ClaimRecord(claims).append(11, to: &bytes) }
            case .probed(let report):
                bytes.appendField(1, varint: Kind.probed.rawValue)
                ClaimRecord(report).append(11, to: &bytes)
            case .listed(let page):
                bytes.appendField(1, varint: Kind.listed.rawValue)
                ClaimRecord(page).append(11, to: &bytes)
            case .locked(let minCommit, let secondaries, let results):
                bytes.appendField(1, varint: Kind.locked.rawValue)
                bytes.appendField(8, optionalVarint: minCommit?.rawValue)
                for key in secondaries { bytes.appendField(9, optionalBytes: key.bytes) }
                bytes.appendField(10, bytes: results)
            case .committed(let version, let results):
                bytes.appendField(1, varint: Kind.finished.rawValue)
                bytes.appendField(2, varint: version.rawValue)
                bytes.appendField(3, varint: Verdict.committed(version).kind)
                bytes.appendField(10, bytes: results)
            case .recorded(let outcome):
                bytes.appendField(1, varint: Kind.recorded.rawValue)
                TransactionOutcomeRecord.append(outcome, 4, to: &bytes)
            case .held(let key):
                bytes.appendField(1, varint: Kind.blocked.rawValue)
                bytes.appendField(9, optionalBytes: key.bytes)
            case .finished(let verdict):
                bytes.appendField(1, varint: Kind.finished.rawValue)
                bytes.appendField(2, varint: verdict.version?.rawValue ?? 0)
                bytes.appendField(3, varint: verdict.kind)
            }
        }
    }

    static func append(_ outcome: TimestampOutcome, _ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            switch outcome {
            case .issued(let version):
                bytes.appendField(1, varint: Kind.timestamp.rawValue)
                bytes.appendField(2, varint: version.rawValue)
            case .granted(let grant):
                bytes.appendField(1, varint: Kind.granted.rawValue)
                bytes.appendField(2, varint: grant.first.rawValue)
                bytes.appendField(7, varint: grant.safePoint.rawValue)
                bytes.appendField(40, bool: grant.isIndexed)
            }
        }
    }

    /// The record of every `Retry`.
    static func appendBlocked(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { $0.appendField(1, varint: Kind.blocked.rawValue) }
    }

    static func read(_ reader: WireReader) throws(DecodeError) -> Outcome {
        var reader = reader
        let start = reader.offset
        var (kind, verdict, excess): (UInt64, UInt64, UInt64) = (0, 0, 0)
        var version = Timestamp.zero
        var part = PreparedPart()
        var results = Bytes()
        var claims: [ClaimRecord] = []
        var grant = TimestampGrant(first: .zero, safePoint: .zero)
        var secondaries: [Key] = []
        while let field = try reader.next() {
            switch field.number {
            case 1: kind = try reader.varint(field)
            case 2: version = Timestamp(rawValue: try reader.varint(field))
            case 3: verdict = try reader.varint(field)
            case 4: part.outcome = try TransactionOutcomeRecord.read(reader.message(field))
            case 5: part.validUntil = WallTime(milliseconds: try reader.varint(field))
            case 6: excess = try reader.varint(field)
            case 7: grant.safePoint = Timestamp(rawValue: try reader.varint(field))
            case 8: part.minCommit = Timestamp(rawValue: try reader.varint(field))
            case 9: secondaries.append(Key(try reader.copied(field)))
            case 10: results = try reader.copied(field)
            case 11: claims.append(try ClaimRecord(reading: reader.message(field)))
            case 12: part.undoneBytes = try reader.count(field)
            case 40: grant.isIndexed = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        if !claims.isEmpty { part.claims = claims.map(\.claims) }
        part.excess = PreparedPart.Excess(rawValue: excess)
        switch Kind(rawValue: kind) {
        case .timestamp: return .timestamps(.issued(version))
        case .granted:
            grant.first = version
            return .timestamps(.granted(grant))
        case .blocked: return secondaries.first.map { .commitStep(.held($0)) } ?? .retry(.blocked)
        case .undecided: return .commitStep(.undecided)
        case .prepared where excess == 0 || part.excess != nil: return .commitStep(.prepared(part))
        case .recorded: return .commitStep(.recorded(part.outcome))
        case .locked:
            return .commitStep(
                .locked(minCommit: part.minCommit, secondaries: secondaries, results: results))
        case .finished where !results.isEmpty:
            return .commitStep(.committed(version, results: results))
        case .finished: return .commitStep(.finished(try Verdict(kind: verdict, version: version)))
        case .probed where claims.count == 1: return .commitStep(.probed(claims[0].report))
        case .listed where claims.count == 1: return .commitStep(.listed(claims[0].page))
        case .prepared, .probed, .listed, nil:
            throw DecodeError(expected: "a step's outcome of a known kind", offset: start)
        }
    }
}
