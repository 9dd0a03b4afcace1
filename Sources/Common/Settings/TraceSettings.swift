/// The settings of traces and of the slow log.

package struct TraceSettings: Hashable, Sendable {
    /// The collector's URL, to which `/v1/traces` is added.
    package var endpoint: String
    package var headerFile: String?
    package var authorities: String?
    /// The traced share of the requests without a `traceparent`.
    package var partsPerMillion: Int
}

extension ValueReader {
    /// Returns nil without an endpoint.
    func traces() throws(SettingsError) -> TraceSettings? {
        let ratio = layers.stated[.traceRatio]?.texts.last ?? "0"
        guard let share = Double(ratio), share == 0 || (0.000_001...1).contains(share) else {
            throw invalid(.traceRatio, ratio, "0, or a number from 0.000001 to 1", example: "0.01")
        }
        let (headerFile, authorities) = (try text(.otlpHeaderFile), try text(.otlpCA))
        guard let endpoint = layers.stated[.otlpEndpoint]?.texts.last else {
            let given: KeyValuePairs<SettingName, Bool> = [
                .otlpHeaderFile: headerFile != nil, .otlpCA: authorities != nil,
                .traceRatio: share > 0,
            ]
            guard let name = given.first(where: \.value)?.key else { return nil }
            throw ineffective(name, "without \(SettingName.otlpEndpoint.flag)")
        }
        return TraceSettings(
            endpoint: endpoint, headerFile: headerFile, authorities: authorities,
            partsPerMillion: Int((share * 1_000_000).rounded()))
    }

    func slowMilliseconds() throws(SettingsError) -> UInt64 {
        let text = layers.stated[.slowRequest]?.texts.last ?? ""
        let number = text.prefix { $0.isNumber || $0 == "." }
        let units: [Substring: Double] = ["ms": 1, "s": 1_000, "m": 60_000, "h": 3_600_000]
        guard let unit = text == "0" ? 1 : units[text.dropFirst(number.count)],
            let count = Double(number), count * unit <= 3_600_000
        else {
            throw invalid(
                .slowRequest, text, "a duration of up to 1h, as in 300ms or 2s", example: "300ms")
        }
        return UInt64((count * unit).rounded())
    }
}
