/// A value under the steps of a JSON Patch. Each step replaces a range of its compact text.
///
/// History: (1) Forty steps each copy the value into itself. (2) The leader runs out of memory. So
/// each step checks the size and the depth of its result before it allocates.
internal import Base
internal import JSONBytes

struct EditedValue {
    private(set) var json: Bytes
    private let limit: Int

    init(_ json: Bytes, limit: Int) {
        self.json = json
        self.limit = limit
    }

    mutating func apply(
        _ step: PatchStep, value: UnsafeRawBufferPointer, _ spend: Spend
    ) throws(PatchFailure) {
        switch step.operation {
        case .move(let from), .copy(let from):
            var taken = Bytes()
            let isMove = step.operation == .move(from: from)
            try edit(at: from, spend) { (source) throws(PatchFailure) in
                taken = Bytes(try source.existing())
                return isMove && from != step.path ? try source.removing() : nil
            }
            guard !isMove || from != step.path else { return }
            try spend(taken.count)
            try edit(at: step.path, spend) { (target) throws(PatchFailure) in
                try taken.lend(target.adding)
            }
        case .test:
            try spend(json.count)
            try json.lend { (json) throws(PatchFailure) in
                guard let member = step.path.value(in: json) else { throw .init(.pathMissing) }
                guard try JSONComparison.isEqual(member, value, spend) else {
                    throw .init(.testFailed)
                }
            }
        case .add, .remove, .replace, .append, .removeElements, .increment, .min, .max:
            try edit(at: step.path, spend) { (target) throws(PatchFailure) in
                switch step.operation {
                case .add: try target.adding(value)
                case .remove: try target.removing(expecting: value, spend)
                case .removeElements: try target.removingElements(equalTo: value, spend)
                case .replace: try target.replacing(with: value)
                case .append: try target.appending(value)
                default: try target.calculating(step.operation, with: value)
                }
            }
        }
    }

    /// - Parameter change: returns the new text, or nil if it stays.
    private mutating func edit(
        at path: JSONPointer, _ spend: Spend, _ change: (PatchTarget) throws(PatchFailure) -> Bytes?
    ) throws(PatchFailure) {
        try spend(json.count)
        let changed = try json.lend { (json) throws(PatchFailure) in
            let (place, hidden) = path.locate(in: json)
            return try change(
                PatchTarget(json: json, path: path, place: place, hidden: hidden, limit: limit))
        }
        if let changed { json = changed }
    }
}

/// The place that a path names in a value. Each change returns the whole new value.
private struct PatchTarget {
    let json: UnsafeRawBufferPointer
    let path: JSONPointer
    let place: JSONPointer.Place
    let hidden: [Range<Int>]
    let limit: Int

    private static let comma = UInt8(ascii: ",")

    private var exists: Bool { place.level == path.count }
    private var kind: JSONKind { JSONKind(json[place.value.lowerBound]) }
    /// The place before the closing bracket, and what has to precede a new member there.
    private var end: Range<Int> { place.value.upperBound - 1..<place.value.upperBound - 1 }
    private var separator: Bytes { place.value.count > 2 ? [Self.comma] : [] }

    func existing() throws(PatchFailure) -> UnsafeRawBufferPointer {
        guard exists else { throw PatchFailure(.pathMissing) }
        return json.part(place.value)
    }

    func adding(_ value: UnsafeRawBufferPointer) throws(PatchFailure) -> Bytes {
        if exists {
            guard place.level > 0, place.nameStart == nil else { return try replacing(with: value) }
            try check(value, below: path.count)
            return try splicing(place.value.prefix(0), [], value, [Self.comma])
        }
        guard place.level == path.count - 1 else { throw PatchFailure(.pathMissing) }
        guard kind != .null else { throw PatchFailure(.wrongType) }
        return place.isAtEndOfArray ? try addingLast(value) : try creating(value)
    }

    func replacing(with value: UnsafeRawBufferPointer) throws(PatchFailure) -> Bytes {
        guard exists else { throw PatchFailure(.pathMissing) }
        try check(value, below: path.count)
        return try splicing(place.value, [], value, [])
    }

    func removing() throws(PatchFailure) -> Bytes {
        guard exists else { throw PatchFailure(.pathMissing) }
        let (start, end) = (place.nameStart ?? place.value.lowerBound, place.value.upperBound)
        let isLast = json[end] != Self.comma
        var result = try splicing(start..<(isLast ? end : end + 1), [], json.part(0..<0), [])
        // The comma before a last member may have gone with a hidden one.
        let previous = result.count - (json.count - end) - 1
        if isLast, result[previous] == Self.comma { result.remove(at: previous) }
        return result
    }

    /// RFC 6902 ignores the value of a `remove`. History with that rule: (1) a client appends a
    /// tag, (2) it sends `remove` with the same path and value, (3) all its tags are gone. So the
    /// value must fit wherever it could be meant to choose what is removed.
    func removing(
        expecting value: UnsafeRawBufferPointer, _ spend: Spend
    ) throws(PatchFailure) -> Bytes {
        let found = try existing()
        let couldChoose = kind == .array || kind == .object || place.nameStart == nil
        if !value.isEmpty, couldChoose, try !JSONComparison.isEqual(found, value, spend) {
            throw PatchFailure(.testFailed)
        }
        return try removing()
    }

    /// Returns nil if there is no array, as `appending` would find before it creates one.
    func removingElements(
        equalTo value: UnsafeRawBufferPointer, _ spend: Spend
    ) throws(PatchFailure) -> Bytes? {
        guard exists, kind != .null else {
            try requireParent()
            return nil
        }
        guard kind == .array else { throw PatchFailure(.wrongType) }
        var elements = JSONComparison.Elements(of: json.part(place.value))
        var kept = [UInt8(ascii: "[")]
        while let element = elements.next() {
            guard try !JSONComparison.isEqual(element, value, spend) else { continue }
            if kept.count > 1 { kept.append(Self.comma) }
            kept += element
        }
        return try splicing(place.value, kept, json.part(0..<0), [UInt8(ascii: "]")])
    }

    func appending(_ value: UnsafeRawBufferPointer) throws(PatchFailure) -> Bytes {
        guard exists, kind != .null else { return try creating(value, inArray: true) }
        guard kind == .array else { throw PatchFailure(.wrongType) }
        return try addingLast(value)
    }

    /// `increment`, `min` or `max`. Returns nil if the number stays.
    func calculating(
        _ operation: PatchStep.Operation, with value: UnsafeRawBufferPointer
    ) throws(PatchFailure) -> Bytes? {
        guard exists, kind != .null else { return try creating(value) }
        guard kind == .number else { throw PatchFailure(.wrongType) }
        let old = json.part(place.value)
        guard operation == .increment else {
            let order = JSONNumber(value).order(value, to: old)
            return (operation == .min ? order < 0 : order > 0) ? try replacing(with: value) : nil
        }
        guard let sum = JSONNumber.sum(old, value) else { throw PatchFailure(.numberOverflow) }
        return try sum.lend(replacing)
    }

    private func addingLast(_ value: UnsafeRawBufferPointer) throws(PatchFailure) -> Bytes {
        try check(value, below: place.level + 1)
        return try splicing(end, separator, value, [])
    }

    /// Sets a member that is missing or null, and creates the parents that are so.
    private func creating(
        _ value: UnsafeRawBufferPointer, inArray: Bool = false
    ) throws(PatchFailure) -> Bytes {
        try requireParent()
        try check(value, below: path.count + (inArray ? 1 : 0))
        var before = kind == .object ? separator : []
        var after = inArray ? [UInt8(ascii: "]")] : []
        for level in place.level..<path.count {
            if level > place.level || kind == .null {
                before.append(UInt8(ascii: "{"))
                after.append(UInt8(ascii: "}"))
            }
            path[level].withUnsafeBytes { JSONStrings.append($0, to: &before) }
            before.append(UInt8(ascii: ":"))
        }
        if inArray { before.append(UInt8(ascii: "[")) }
        return try splicing(kind == .object ? end : place.value, before, value, after)
    }

    /// Only an object or null can get a missing member.
    private func requireParent() throws(PatchFailure) {
        guard kind != .object, kind != .null else { return }
        throw PatchFailure(kind == .array ? .pathMissing : .wrongType)
    }

    private func check(_ value: UnsafeRawBufferPointer, below levels: Int) throws(PatchFailure) {
        guard JSONScanner.isValue(value, levels: Limits.rowDepth - levels, allowsSpace: false)
        else { throw PatchFailure(.tooDeep) }
    }

    /// Replaces a range with three texts, and removes the hidden members.
    private func splicing(
        _ range: Range<Int>, _ before: Bytes, _ value: UnsafeRawBufferPointer, _ after: Bytes
    ) throws(PatchFailure) -> Bytes {
        let removed = hidden.reduce(range.count) { $0 + $1.count }
        let size = json.count - removed + before.count + value.count + after.count
        guard size <= limit else { throw PatchFailure(.valueTooLarge) }
        var result = Bytes()
        result.reserveCapacity(size)
        var offset = 0
        for member in hidden {
            result += json.part(offset..<member.lowerBound)
            offset = member.upperBound
        }
        result += json.part(offset..<range.lowerBound)
        result += before
        result += value
        result += after
        result += json.part(range.upperBound..<json.count)
        return result
    }
}
