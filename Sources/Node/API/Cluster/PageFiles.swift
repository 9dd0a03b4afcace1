/// Serves the page under `/ui/`: static files that are embedded at build time.
///
/// The page is a client of the public API like any other, so it has no routes for data.
package import Base

package enum PageRequest: Hashable, Sendable {
    case file(name: String)
    /// `/ui` without the slash, against which the page's relative addresses would be wrong.
    case redirect

    /// - Parameter tail: the path after `/ui`.
    init(tail: ArraySlice<UInt8>) {
        guard !tail.isEmpty else {
            self = .redirect
            return
        }
        let name =
            tail.count == 1 ? "index.html" : String(decoding: tail.dropFirst(), as: UTF8.self)
        self = .file(name: name)
    }
}

extension Response {
    /// Only the embedded files run, and they reach only this node. With Trusted Types the browser
    /// also refuses to parse any string as markup, so a key or a value cannot become an element.
    private static let pagePolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
        + "connect-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'; "
        + "require-trusted-types-for 'script'"

    package static func page(
        _ request: PageRequest, in files: EmbeddedFiles, requestID: Bytes
    ) -> Response {
        var response: Response
        switch request {
        case .file(let name):
            guard let bytes = files.page[name] else {
                let detail = "The page has no such file. Open /ui/ in a browser."
                return Response(Problem(.routeNotFound, detail), requestID: requestID)
            }
            let type: ContentType =
                name.hasSuffix(".js") ? .javaScript : name.hasSuffix(".css") ? .css : .html
            response = Response(status: 200, contentType: type, body: bytes)
            response.set(.contentSecurityPolicy, pagePolicy)
        case .redirect:
            response = Response(status: 308, contentType: .text, body: Bytes("See /ui/\n".utf8))
            // Relative, so that it is also right behind a path prefix.
            response.set(.location, "ui/")
        }
        response.requestID = requestID
        // After an upgrade, a browser must not mix scripts of two versions.
        response.isStorable = false
        return response
    }
}
