/// Serves the page under `/ui/`: static files that are embedded at build time.
///
/// The page is a client of the public API like any other, so it has no routes for data.
package import Base
private import CPage

package enum PageRequest: Hashable, Sendable {
    /// The position of the file in `PageFile.all`.
    case file(Int)
    /// `/ui` without the slash, against which the page's relative addresses would be wrong.
    case redirect

    /// - Parameter tail: the path after `/ui`.
    init(tail: ArraySlice<UInt8>) throws(Problem) {
        guard !tail.isEmpty else {
            self = .redirect
            return
        }
        let name =
            tail.count == 1 ? "index.html" : String(decoding: tail.dropFirst(), as: UTF8.self)
        guard let index = PageFile.all.firstIndex(where: { $0.name == name }) else {
            throw Problem(.routeNotFound, "The page has no such file. Open /ui/ in a browser.")
        }
        self = .file(index)
    }
}

private struct PageFile: Sendable {
    let name: String
    let bytes: Bytes

    static let all: [PageFile] = (0..<cpage_count()).map { index in
        let file = cpage_at(index)
        return PageFile(
            name: String(cString: file.name),
            bytes: Bytes(UnsafeBufferPointer(start: file.bytes, count: file.count)))
    }

    var contentType: ContentType {
        name.hasSuffix(".js") ? .javaScript : name.hasSuffix(".css") ? .css : .html
    }
}

extension Response {
    /// Only the embedded files run, and they reach only this node. With Trusted Types the browser
    /// also refuses to parse any string as markup, so a key or a value cannot become an element.
    private static let pagePolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
        + "connect-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'; "
        + "require-trusted-types-for 'script'"

    package static func page(_ request: PageRequest, requestID: Bytes) -> Response {
        var response: Response
        switch request {
        case .file(let index):
            let file = PageFile.all[index]
            response = Response(status: 200, contentType: file.contentType, body: file.bytes)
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
