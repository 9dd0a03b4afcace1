/// `GET /v1/load` and `POST /v1/sizes`: which keys are busy, and which take the space.
package import Base
internal import JSONBytes
internal import Placement
package import Replication

/// The parameters of `/v1/sizes`.
package struct SizeQuery: Hashable, Sendable {
    package var space: KeySpace
    package var ranges: [KeyRange]

    package init(_ ranges: [KeyRange], in space: KeySpace) {
        self.space = space
        self.ranges = ranges
    }

    package var storedRanges: [KeyRange] { ranges.map(space.storedRange) }
}

extension Router {
    static func load(_ fields: Fields) throws(Problem) -> Operation {
        let limit = try fields.integer(.limit, in: 0...UInt64(Limits.busyKeysMax))
        return .stores(
            .load(keyCount: limit.map { Int($0) } ?? Limits.busyKeysDefault),
            pretty: try fields.isPretty())
    }

    static func sizeQuery(_ request: Request) throws(Problem) -> SizeQuery {
        try readBody(request, allowed: FieldNames(.space, .ranges)) {
            (body, fields) throws(Problem) in
            var list: JSONValue?
            try body.forEachMember { (name, value) throws(Problem) in
                if FieldName(name) == .ranges { list = value }
            }
            guard let list, list.kind == .array, 1...Limits.rangesPerSizeSurvey ~= list.count else {
                throw fields.mistake(
                    .invalidArgument, .ranges,
                    "Must be an array of 1 to \(Limits.rangesPerSizeSurvey) ranges, such as "
                        + "[{\"prefix\":\"users/\"}]. {} stands for all keys.")
            }
            var (ranges, element) = ([KeyRange](), Fields(.body))
            try list.forEachElement { (value) throws(Problem) in
                try element.read(
                    value, at: .element(.ranges, ranges.count), allowed: Fields.boundNames)
                ranges.append(try element.bounds()?.range ?? .all)
            }
            return SizeQuery(ranges, in: try space(fields))
        }
    }
}

extension JSONWriter {
    mutating func write(_ load: LoadReport, keyCount: Int, missing: [StoreID]) {
        beginObject()
        member("seconds", Limits.trafficSeconds)
        name("regions")
        beginArray()
        for (region, counts) in load.busiestRegions {
            beginObject()
            write(counts, of: region)
            member("work", counts.work)
            if let obstacle = counts.staysWhole { member("stays_whole", obstacle.text) }
            endObject()
        }
        endArray()
        name("keys")
        beginArray()
        for (target, counts) in load.busiestKeys.prefix(keyCount) {
            beginObject()
            member("space", target.space.rawValue)
            twin("key", "key_base64", target.key.bytes)
            if target.isRange { member("range", true) }
            write(counts, of: target.region)
            endObject()
        }
        endArray()
        write("tokens", load.tokens)
        write("clients", load.clients)
        if !load.subjects.isEmpty { write("subjects", load.subjects, areSubjects: true) }
        name("missing_stores")
        beginArray()
        for store in missing { string("\(store)") }
        endArray()
        endObject()
    }

    private mutating func write(
        _ title: StaticString, _ callers: [String: LoadReport.Use], areSubjects: Bool = false
    ) {
        name(title)
        beginArray()
        for (name, use) in LoadReport.byWork(callers) {
            beginObject()
            if areSubjects {
                let token = Bytes(name.utf8.prefix { $0 != UInt8(ascii: " ") })
                member("name", Bytes(name.utf8.dropFirst(token.count + 1)))
                member("token", token)
            } else {
                member("name", name)
            }
            member("requests", use.requests)
            member("work", use.work)
            endObject()
        }
        endArray()
    }

    private mutating func write(_ counts: LoadReport.Counts, of region: GroupID) {
        member("region_id", "\(region)")
        member("reads", counts.reads)
        member("writes", counts.writes)
    }

    mutating func write(sizes: [UInt64], isPartial: Bool) {
        beginObject()
        name("sizes")
        beginArray()
        for size in sizes {
            beginObject()
            member("bytes", size)
            endObject()
        }
        endArray()
        if isPartial { member("partial", true) }
        endObject()
    }
}
