/// Converts the samples of gperftools to `profile.proto` of pprof.
///
/// The result contains the names of all functions, so pprof needs neither the program nor its
/// libraries.
package import Base

package struct CPUProfile: Sendable {
    private var periodNanoseconds: UInt64
    /// Each stack begins with its innermost address.
    private var samples: [(count: UInt64, stack: [UInt64])] = []

    /// Reads words of the machine: the header `0 3 0 microseconds 0`, then `count depth address…`
    /// for each stack, then `0 1 0`. Returns nil for anything else.
    package init?(gperftools bytes: Bytes) {
        let words = bytes.withUnsafeBytes { raw in
            (0..<raw.count / 8).map { raw.loadUnaligned(fromByteOffset: 8 * $0, as: UInt64.self) }
        }
        guard words.count >= 5, words.starts(with: [0, 3, 0]) else { return nil }
        periodNanoseconds = words[3] &* 1_000
        var rest = words.dropFirst(5)
        while !rest.starts(with: [0, 1, 0]) {
            guard let count = rest.popFirst(), let depth = rest.popFirst(), depth <= rest.count
            else { return nil }
            var stack = Array(rest.prefix(Int(depth)))
            rest = rest.dropFirst(stack.count)
            // Both the signal's context and the unwinder report the interrupted instruction.
            if let again = stack.prefix(3).lastIndex(of: stack.first ?? 0) {
                stack.removeFirst(again)
            }
            // A return address follows its call, and may belong to the next function.
            for place in stack.indices.dropFirst() { stack[place] &-= 1 }
            samples.append((count, stack))
        }
    }

    package func pprof(start: WallTime, duration: Duration, name: (UInt64) -> String) -> Bytes {
        var strings = ["", "samples", "count", "cpu", "nanoseconds", "martlet"]
        var (functions, locations) = ([String: UInt64](), [UInt64: UInt64]())
        var profile = Bytes()
        func append(_ field: UInt32, _ numbers: KeyValuePairs<UInt32, UInt64>) {
            profile.appendMessage(field) { message in
                for (field, number) in numbers { message.appendField(field, varint: number) }
            }
        }
        // The id of a function is the index of its name.
        func function(_ name: String) -> UInt64 {
            if let id = functions[name] { return id }
            let id = UInt64(strings.count)
            strings.append(name)
            functions[name] = id
            append(Field.function, [1: id, 2: id])
            return id
        }
        func location(_ address: UInt64) -> UInt64 {
            if let id = locations[address] { return id }
            let (id, function) = (UInt64(locations.count + 1), function(name(address)))
            locations[address] = id
            profile.appendMessage(Field.location) { location in
                location.appendField(1, varint: id)
                location.appendField(2, varint: 1)
                location.appendMessage(4) { $0.appendField(1, varint: function) }
            }
            return id
        }
        append(Field.sampleType, [1: 1, 2: 2])
        append(Field.sampleType, [1: 3, 2: 4])
        append(Field.periodType, [1: 3, 2: 4])
        // The one mapping is marked with `has_functions`, so that pprof looks for no program.
        append(Field.mapping, [1: 1, 5: 5, 7: 1])
        for (count, stack) in samples {
            let ids = stack.map(location)
            profile.appendMessage(Field.sample) { sample in
                sample.appendField(1, packed: ids)
                sample.appendField(2, packed: [count, count &* periodNanoseconds])
            }
        }
        for text in strings { profile.appendMessage(Field.string) { $0 += text.utf8 } }
        profile.appendField(Field.time, varint: start.milliseconds &* 1_000_000)
        profile.appendField(Field.duration, varint: duration.wholeNanoseconds)
        profile.appendField(Field.period, varint: periodNanoseconds)
        return profile
    }

    /// The fields of the message `Profile`.
    private enum Field {
        static let sampleType: UInt32 = 1
        static let sample: UInt32 = 2
        static let mapping: UInt32 = 3
        static let location: UInt32 = 4
        static let function: UInt32 = 5
        static let string: UInt32 = 6
        static let time: UInt32 = 9
        static let duration: UInt32 = 10
        static let periodType: UInt32 = 11
        static let period: UInt32 = 12
    }

    /// Removes types and specializations from a demangled name, which may have thousands of
    /// characters. A name with unpaired brackets, such as that of an operator, stays unchanged.
    package static func shorten(_ name: String) -> String {
        // The text outside of all brackets, and that in each open one.
        // Square brackets do not count, because Swift leaves some of them open.
        var levels = [""]
        for letter in name.replacing("->", with: "→") {
            if "(<".contains(letter) {
                levels.append("")
            } else if ")>".contains(letter) {
                let words = levels.removeLast().split(separator: " ")
                guard !levels.isEmpty else { return name }
                // A private declaration is written `(name in _HASH)`.
                if words.count == 3, words[1] == "in", words[2].hasPrefix("_") {
                    levels[levels.count - 1] += words[0]
                }
            } else {
                levels[levels.count - 1].append(letter)
            }
        }
        guard levels.count == 1 else { return name }
        let text = levels[0].replacing("function signature specialization  of ", with: "")
            .replacing("generic specialization  of ", with: "")
        let words = text.split(separator: " ", omittingEmptySubsequences: false)
        let (typeMarks, noise): ([Substring], [Substring]) = (
            ["→", ":"], ["", "throws", "async", "const", "@Sendable"]
        )
        let kept = zip([""] + words, words).filter {
            !typeMarks.contains($0) && !(typeMarks + noise).contains($1)
        }
        return kept.isEmpty ? name : kept.map { $1.drop { $0 == ":" } }.joined(separator: " ")
    }
}
