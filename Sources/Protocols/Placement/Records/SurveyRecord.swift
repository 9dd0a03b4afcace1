/// A `SurveyMessage` on the wire. See `placement.proto`.

package import Base
internal import Replication

extension SurveyMessage {
    package func append(_ field: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(field) { bytes in
            bytes.appendField(1, varint: number)
            switch body {
            case .question(.load): bytes.appendField(2, bool: true)
            case .question(.sizes(let ranges)):
                bytes.appendMessage(3) { bytes in
                    for range in ranges {
                        bytes.appendMessage(1) { bytes in
                            bytes.appendField(1, bytes: range.start.bytes)
                            bytes.appendField(2, optionalBytes: range.end?.bytes)
                        }
                    }
                }
            case .question(.copies(let question)):
                var copies = CopyCount()
                (copies.absent, copies.brokenLinks) = (question.absent, question.brokenLinks)
                copies.protection.archive = question.archive
                copies.append(6, to: &bytes)
                bytes.appendField(8, bool: question.examinesFiles)
            case .question(.leaders(let stores)):
                var copies = CopyCount()
                copies.absent = stores
                copies.append(7, to: &bytes)
            case .question(.inquiry(let inquiry)):
                bytes.appendMessage(9) { inquiry.appendFields(to: &$0) }
            case .question(.stop(let notice)):
                bytes.appendField(10, varint: notice == .approved ? 2 : 1)
            case .answer(let answer?): bytes.appendMessage(4) { answer.appendFields(to: &$0) }
            case .answer(nil): bytes.appendField(5, bool: true)
            }
        }
    }

    package init(reading reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (number, body, examinesFiles) = (UInt64(0), Body?.none, false)
        while let field = try reader.next() {
            switch field.number {
            case 1: number = try reader.varint(field)
            case 2: if try reader.bool(field) { body = .question(.load) }
            case 3: body = .question(.sizes(try Self.readRanges(reader.message(field))))
            case 4: body = .answer(try Survey.Answer(reading: reader.message(field)))
            case 5: if try reader.bool(field) { body = .answer(nil) }
            case 6:
                let copies = try CopyCount(reading: reader.message(field))
                var question = CopyQuestion(absent: copies.absent)
                question.brokenLinks = copies.brokenLinks
                question.archive = copies.protection.archive
                body = .question(.copies(question))
            case 7:
                let stores = try CopyCount(reading: reader.message(field)).absent
                body = .question(.leaders(among: stores))
            case 8: examinesFiles = try reader.bool(field)
            case 9: body = .question(.inquiry(try Inquiry(reading: reader.message(field))))
            case 10: body = .question(.stop(try reader.varint(field) == 2 ? .approved : .proposed))
            default: try reader.skip(field)
            }
        }
        if case .question(.copies(var question))? = body {
            question.examinesFiles = examinesFiles
            body = .question(.copies(question))
        }
        self.init(number: number, try reader.require(body, "a known message of a survey"))
    }

    private static func readRanges(_ reader: WireReader) throws(DecodeError) -> [KeyRange] {
        var reader = reader
        var ranges: [KeyRange] = []
        while let field = try reader.next() {
            guard field.number == 1 else {
                try reader.skip(field)
                continue
            }
            var bounds = try reader.message(field)
            var range = KeyRange.all
            while let field = try bounds.next() {
                switch field.number {
                case 1: range.start = Key(try bounds.copied(field))
                case 2: range.end = Key(try bounds.copied(field))
                default: try bounds.skip(field)
                }
            }
            ranges.append(range)
        }
        return ranges
    }
}

extension Survey.Answer {
    fileprivate func appendFields(to bytes: inout Bytes) {
        func append(_ counts: LoadReport.Counts, of region: GroupID, to bytes: inout Bytes) {
            bytes.appendField(1, varint: region.number)
            bytes.appendField(2, varint: counts.reads)
            bytes.appendField(3, varint: counts.writes)
            bytes.appendField(7, varint: counts.staysWhole?.rawValue ?? 0)
            bytes.appendField(8, varint: counts.work)
        }
        for (region, counts) in load.busiestRegions {
            bytes.appendMessage(1) { append(counts, of: region, to: &$0) }
        }
        for (target, counts) in load.busiestKeys {
            bytes.appendMessage(2) { bytes in
                append(counts, of: target.region, to: &bytes)
                bytes.appendField(4, bytes: target.key.bytes)
                bytes.appendField(5, bool: target.space == .versioned)
                bytes.appendField(6, bool: target.isRange)
            }
        }
        for size in sizes { bytes.appendField(3, optionalVarint: size) }
        bytes.appendField(4, varint: coverage.checksum)
        if copies != CopyCount() { copies.append(5, to: &bytes) }
        for (leader, follower) in followers.sorted(by: { $0.key < $1.key }) {
            bytes.appendPair(6, UInt64(leader.number), UInt64(follower.number))
        }
        for finding in findings { bytes.appendMessage(7) { finding.appendFields(to: &$0) } }
        let lists = [(14 as UInt32, load.tokens), (15, load.clients), (16, load.subjects)]
        for (number, callers) in lists {
            for (name, use) in LoadReport.byWork(callers) {
                bytes.appendMessage(number) { bytes in
                    bytes.appendField(1, text: name)
                    bytes.appendField(2, varint: use.requests)
                    bytes.appendField(3, varint: use.work)
                }
            }
        }
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        self.init()
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1:
                let (target, counts) = try Self.readCounts(reader.message(field))
                load.regions[target.region] = counts
            case 2:
                let (target, counts) = try Self.readCounts(reader.message(field))
                load.keys[target] = counts
            case 3: sizes.append(try reader.varint(field))
            case 4: coverage.checksum = try reader.varint(field)
            case 5: copies = try CopyCount(reading: reader.message(field))
            case 6:
                let (leader, follower) = try reader.stores(field)
                followers[leader] = follower
            case 14: try Self.readCaller(reader.message(field), into: &load.tokens)
            case 15: try Self.readCaller(reader.message(field), into: &load.clients)
            case 16: try Self.readCaller(reader.message(field), into: &load.subjects)
            case 7: findings.append(try Finding(reading: reader.message(field)))
            default: try reader.skip(field)
            }
        }
    }

    private static func readCaller(
        _ reader: WireReader, into callers: inout [String: LoadReport.Use]
    ) throws(DecodeError) {
        var (reader, name, use) = (reader, "", LoadReport.Use())
        while let field = try reader.next() {
            switch field.number {
            case 1: name = try reader.text(field)
            case 2: use.requests = try reader.varint(field)
            case 3: use.work = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
        callers[name] = use
    }

    private static func readCounts(
        _ reader: WireReader
    ) throws(DecodeError) -> (LoadReport.Target, LoadReport.Counts) {
        var reader = reader
        var target = LoadReport.Target(.least, in: .raw, of: GroupID(0))
        var counts = LoadReport.Counts()
        while let field = try reader.next() {
            switch field.number {
            case 1: target.region = GroupID(try reader.varint(field))
            case 2: counts.reads = try reader.varint(field)
            case 3: counts.writes = try reader.varint(field)
            case 4: target.key = Key(try reader.copied(field))
            case 5: target.space = try reader.bool(field) ? .versioned : .raw
            case 6: target.isRange = try reader.bool(field)
            case 7: counts.staysWhole = SplitObstacle(rawValue: try reader.varint(field))
            case 8: counts.work = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
        return (target, counts)
    }
}

extension CopyCount {
    fileprivate func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, optionalVarint: spare.map { UInt64(truncatingIfNeeded: $0) })
            bytes.appendField(2, count: weakRegions)
            for store in counted.sorted() { bytes.appendField(3, store: store) }
            for store in needed.sorted() { bytes.appendField(4, store: store) }
            for (store, count) in behind.sorted(by: { $0.key < $1.key }) {
                bytes.appendPair(5, UInt64(store.number), UInt64(clamping: count))
            }
            bytes.appendField(6, varint: coverage.checksum)
            for store in absent.sorted() { bytes.appendField(7, store: store) }
            for link in brokenLinks.sorted() {
                bytes.appendPair(8, UInt64(link.lower.number), UInt64(link.higher.number))
            }
            for (store, problem) in restartProblems.sorted(by: { $0.key < $1.key }) {
                bytes.appendMessage(9) { bytes in
                    bytes.appendField(1, store: store)
                    bytes.appendField(2, text: problem.text)
                    bytes.appendField(3, bool: problem.blocksConnections)
                }
            }
            for (store, report) in links.sorted(by: { $0.key < $1.key }) {
                report.append(20, of: store, to: &bytes)
            }
            bytes.appendField(21, count: leadersOutsideZone)
            for store in stopped.sorted() { bytes.appendField(22, store: store) }
            protection.append(23, to: &bytes)
            for store in stopping.sorted() { bytes.appendField(24, store: store) }
        }
    }

    fileprivate init(reading reader: WireReader) throws(DecodeError) {
        self.init()
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: spare = Int(Int32(truncatingIfNeeded: try reader.varint(field)))
            case 2: weakRegions = try reader.count(field)
            case 3: counted.insert(try reader.store(field))
            case 4: needed.insert(try reader.store(field))
            case 5:
                let (store, count) = try reader.pair(field)
                behind[StoreID(UInt32(clamping: store))] = Int(UInt32(clamping: count))
            case 6: coverage.checksum = try reader.varint(field)
            case 7: absent.insert(try reader.store(field))
            case 8:
                let (one, other) = try reader.stores(field)
                brokenLinks.insert(StoreLink(one, other))
            case 9: try readProblem(reader.message(field))
            case 20: try LinkReport.read(reader.message(field), into: &links)
            case 21: leadersOutsideZone = try reader.count(field)
            case 22: stopped.insert(try reader.store(field))
            case 23: protection = try Protection(reading: reader.message(field))
            case 24: stopping.insert(try reader.store(field))
            default: try reader.skip(field)
            }
        }
    }

    private mutating func readProblem(_ reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (store, problem) = (StoreID?.none, RestartProblem(""))
        while let field = try reader.next() {
            switch field.number {
            case 1: store = try reader.store(field)
            case 2: problem.text = try reader.text(field)
            case 3: problem.blocksConnections = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
        restartProblems[try reader.require(store, "the number of a store")] = problem
    }
}

extension WireReader {
    fileprivate mutating func stores(_ field: Field) throws(DecodeError) -> (StoreID, StoreID) {
        let (one, other) = try pair(field)
        return (StoreID(UInt32(clamping: one)), StoreID(UInt32(clamping: other)))
    }
}
