/// The advice for a path that does not exist.
///
/// A suggestion keeps the key space that the path names, and its whole key: a client that follows
/// any other would miss its data. Names are compared without `/v1/raw/`, with which all would seem
/// alike.
internal import Base

extension Route {
    /// Bytes of a path that a message repeats.
    private static let shownBytesMax = 128
    /// Maximum number of doubled slashes that are corrected in a suggestion.
    private static let doubledSlashesMax = 8

    /// Returns the path without doubled slashes before its key; nil if this is not a known path
    /// either. Slashes in a key are part of it.
    private static func withoutDoubledSlashes(_ path: ArraySlice<UInt8>) -> Bytes? {
        let slash = UInt8(ascii: "/")
        var shorter = Bytes(path)
        for _ in 0..<doubledSlashesMax {
            let doubled = shorter.indices.dropLast().first {
                shorter[$0] == slash && shorter[$0 + 1] == slash
            }
            guard let doubled else { return nil }
            shorter.remove(at: doubled)
            if of(shorter[...]).route != .unknown { return shorter }
        }
        return nil
    }

    /// Paths at which other services report whether they are ready.
    private static let healthPathsElsewhere = [
        "/health", "/healthz", "/v1/health", "/ready", "/status", "/ping",
    ]

    static func notFound(_ path: ArraySlice<UInt8>) -> Problem {
        let text = shown(path)
        if text == "/problems" || text == "/problems/" {
            let codes = ProblemCode.allCases.map(\.rawValue).joined(separator: ", ")
            return Problem(.routeNotFound, "A code follows /problems/, one of \(codes).")
        }
        for base in ["/v1", "/v1/raw"] where [base, base + "/", base + "/kv"].contains(text) {
            return Problem(
                .routeNotFound,
                "A key follows \(base)/kv/. If the key was . or .., the client removed it from the "
                    + "path: send %2E%2E, or use \(base)/entry?key=. GET / lists the other paths.")
        }
        let advice =
            if let right = withoutDoubledSlashes(path) {
                "Did you mean \(shown(right[...]))? It has a double slash: the base URL ends in "
                    + "one, and the path begins with another."
            } else if healthPathsElsewhere.contains(text) {
                "Did you mean \(readiness.template)?"
            } else {
                suggestion(for: text) ?? "GET / lists the paths."
            }
        return Problem(.routeNotFound, "The path \(text) does not exist. \(advice)")
    }

    private static func shown(_ path: ArraySlice<UInt8>) -> String {
        String(decoding: path.prefix(shownBytesMax), as: UTF8.self)
            + (path.count > shownBytesMax ? "…" : "")
    }

    private static func suggestion(for path: String) -> String? {
        var parts = path.split(separator: "/", omittingEmptySubsequences: false).dropFirst()
            .drop { ["api", "v1", "v2", "v3"].contains($0.lowercased()) }
        let isRaw = parts.first.flatMap { NearestName.find($0, among: ["raw"]) } != nil
        if isRaw { parts.removeFirst() }
        if parts.first == "key" || parts.first == "keys" { parts[parts.startIndex] = "kv" }
        let name = parts.joined(separator: "/")
        let bases = isRaw ? ["/v1/raw/"] : ["/v1/", "/"]
        func route(_ path: String) -> Route { of(ArraySlice(path.utf8)).route }

        if let base = bases.first(where: { route($0 + name) != .unknown }) {
            return "Did you mean \(base)\(name)?"
        }
        if isRaw, route("/v1/" + name).need(.get) == .keys {
            return "Raw keys have no such path. /v1/\(name) is for the keys of /v1/kv."
        }
        if route("/v1/raw/" + name) == .rawCompareAndSwap {
            return "For the keys of /v1/kv, use If-Match, or compare in /v1/txn."
        }
        let known = allCases.filter { $0 != .unknown && ($0.kind == .raw) == isRaw }.map(\.template)
        for base in bases {
            let own = known.filter { path in bases.first(where: path.hasPrefix) == base }
            let names = own.map { String($0.dropFirst(base.count)) }
            if let near = NearestName.find(name, among: names) {
                return "Did you mean \(base)\(near)?"
            }
        }
        return nil
    }
}
