/// The choice of the exposition format by the `Accept` fields of a scraper (RFC 9110 §12.5.1).
///
/// The known format with the highest quality is used. If none is acceptable, the scraper receives
/// the Prometheus text format, because a 406 response would only lose the data. Parameters other
/// than the version (`escaping`, `charset`) are ignored: all names are ASCII.
package import Base

extension ExpositionFormat {
    package init(accept fields: [Bytes]) {
        var best: [ExpositionFormat: Preference] = [:]
        var position = 0
        for range in MediaRange.all(in: fields) {
            position += 1
            for format in ExpositionFormat.allCases {
                guard let specificity = range.specificity(for: format) else { continue }
                let preference = Preference(
                    quality: range.quality, specificity: specificity, position: position)
                if best[format].map({ preference.overrides($0) }) ?? true {
                    best[format] = preference
                }
            }
        }
        let text = best[.prometheus], openMetrics = best[.openMetrics]
        guard let openMetrics, openMetrics.quality > 0 else {
            self = .prometheus
            return
        }
        self = text.map { openMetrics.isPreferred(to: $0) } ?? true ? .openMetrics : .prometheus
    }
}

/// The preference for one format, from the most specific range that matches it.
private struct Preference {
    /// The quality in thousandths.
    var quality: Int
    /// 0 for `*/*`, 1 for `type/*`, 2 for a type, 3 for a type in a version.
    var specificity: Int
    var position: Int

    /// Whether this range applies instead of another one that matches the same format: the more
    /// specific one does, regardless of its quality.
    func overrides(_ other: Preference) -> Bool {
        specificity != other.specificity
            ? specificity > other.specificity : quality > other.quality
    }

    /// Compares two formats by quality, then by specificity, then by the order in the field.
    func isPreferred(to other: Preference) -> Bool {
        if quality != other.quality { return quality > other.quality }
        if specificity != other.specificity { return specificity > other.specificity }
        return position < other.position
    }
}

/// One element of an Accept field.
package struct MediaRange {
    /// The media type in lower case, possibly `*/*` or `text/*`.
    package var type: Bytes
    var version: Bytes?
    /// The quality in thousandths.
    package var quality = 1000

    /// The elements of all Accept fields, in the order sent.
    package static func all(in fields: some Sequence<Bytes>) -> [MediaRange] {
        fields.flatMap { split($0[...], at: UInt8(ascii: ",")).compactMap(MediaRange.init) }
    }

    /// Returns nil for a malformed element, which is ignored.
    private init?(_ element: ArraySlice<UInt8>) {
        var parts = split(element, at: UInt8(ascii: ";"))
        type = lowercased(parts.removeFirst())
        guard !type.isEmpty else { return nil }
        for part in parts {
            guard let equals = part.firstIndex(of: UInt8(ascii: "=")) else { continue }
            let value = unquoted(part[(equals + 1)...])
            switch lowercased(part[..<equals]) {
            case Bytes("q".utf8):
                guard let thousandths = value.qualityInThousandths else { return nil }
                quality = thousandths
            case Bytes("version".utf8): version = Bytes(value)
            default: break
            }
        }
    }

    fileprivate func specificity(for format: ExpositionFormat) -> Int? {
        let (own, group, ownVersion) =
            switch format {
            case .prometheus: ("text/plain", "text/*", "0.0.4")
            case .openMetrics: ("application/openmetrics-text", "application/*", "1.0.0")
            }
        if type == Bytes(own.utf8) {
            guard let version else { return 2 }
            return version == Bytes(ownVersion.utf8) ? 3 : nil
        }
        if type == Bytes(group.utf8) { return 1 }
        return type == Bytes("*/*".utf8) ? 0 : nil
    }
}

/// The parts between separators outside quoted strings, without surrounding white space.
private func split(_ text: ArraySlice<UInt8>, at separator: UInt8) -> [ArraySlice<UInt8>] {
    var parts: [ArraySlice<UInt8>] = []
    var start = text.startIndex
    var quoted = false
    var escaped = false
    for index in text.indices {
        let byte = text[index]
        if escaped {
            escaped = false
        } else if quoted, byte == UInt8(ascii: "\\") {
            escaped = true
        } else if byte == UInt8(ascii: "\"") {
            quoted.toggle()
        } else if byte == separator, !quoted {
            parts.append(text[start..<index].trimmingSpace)
            start = index + 1
        }
    }
    parts.append(text[start...].trimmingSpace)
    return parts
}

private func unquoted(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    let quote = UInt8(ascii: "\"")
    guard text.count >= 2, text.first == quote, text.last == quote else { return text }
    return text.dropFirst().dropLast()
}

private func lowercased(_ text: ArraySlice<UInt8>) -> Bytes {
    text.map { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) ? $0 | 0x20 : $0 }
}
