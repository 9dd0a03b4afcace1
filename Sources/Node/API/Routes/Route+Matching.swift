/// Finds the route of a path by the templates of all routes.
package import Base

extension Route {
    /// The route of a request of which only the head has arrived.
    package init(target: Bytes) { self = Route.of(target.prefix { $0 != UInt8(ascii: "?") }).route }

    /// Returns the route of a path, and the encoded text in place of the `{…}` of its template.
    // Hot path: every request. Most templates are excluded by their length.
    static func of(_ path: ArraySlice<UInt8>) -> (route: Route, tail: ArraySlice<UInt8>) {
        let found = path.withUnsafeBytes { path in patterns.first { $0.matches(path) } }
        if let found {
            let tail = (path.startIndex + found.prefixCount)..<(path.endIndex - found.suffixCount)
            return (found.route, path[tail])
        }
        let folder = page.template.utf8
        guard path.starts(with: folder) || path.elementsEqual(folder.dropLast()) else {
            return (.unknown, [])
        }
        return (.page, path.dropFirst(folder.count - 1))
    }

    /// Whether a target begins with the template. This is cheaper than finding its route.
    func isPrefix(of target: Bytes) -> Bool {
        Self.rows[ordinal].template.withUTF8Buffer { text in
            target.count >= text.count && text.indices.allSatisfy { target[$0] == text[$0] }
        }
    }

    private static let patterns = allCases.filter { $0 != .unknown && $0 != .page }
        .map(PathPattern.init).sorted { $0.precedence < $1.precedence }
}

private struct PathPattern {
    /// The most frequent routes come first. The others go from the specific to the general, so that
    /// `/v1/regions/merge` and `/v1/regions/7/split` do not name a region.
    enum Precedence: Comparable {
        case frequent, fixed, withSuffix, withoutSuffix
    }

    let route: Route
    /// The numbers of bytes before and after the `{…}`. A template without one is all prefix.
    let prefixCount: Int
    let suffixCount: Int
    private let isFixed: Bool
    private let template: StaticString

    init(_ route: Route) {
        self.route = route
        template = Route.rows[route.ordinal].template
        let text = Bytes(route.template.utf8)
        prefixCount = text.firstIndex(of: UInt8(ascii: "{")) ?? text.count
        suffixCount = text.firstIndex(of: UInt8(ascii: "}")).map { text.count - $0 - 1 } ?? 0
        isFixed = prefixCount == text.count
    }

    var precedence: Precedence {
        if route == .rawValue || route == .value { return .frequent }
        return isFixed ? .fixed : suffixCount > 0 ? .withSuffix : .withoutSuffix
    }

    @inline(__always)
    func matches(_ path: UnsafeRawBufferPointer) -> Bool {
        guard isFixed ? path.count == prefixCount : path.count >= prefixCount + suffixCount else {
            return false
        }
        return template.withUTF8Buffer { text in
            // Most templates begin with /v1/, so the last bytes differ soonest.
            (0..<prefixCount).reversed().allSatisfy { path[$0] == text[$0] }
                && (0..<suffixCount).allSatisfy {
                    path[path.count - 1 - $0] == text[text.count - 1 - $0]
                }
        }
    }
}
