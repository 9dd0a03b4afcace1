/// Reads the error response of a server, for clients and other stores.
package import Base

extension Problem {
    /// Returns the code as text, because a newer server has other codes. Both are nil if the body
    /// is not a problem document.
    package static func read(_ body: Bytes) -> (code: String?, detail: String?) {
        var (code, detail) = (nil as String?, nil as String?)
        do throws(Problem) {
            try JSONValue.read(body) { root throws(Problem) in
                try root.forEachMember { name, value throws(Problem) in
                    guard let text = value.text else { return }
                    let string = String(decoding: text, as: UTF8.self)
                    if name.elementsEqual("code".utf8) { code = string }
                    if name.elementsEqual("detail".utf8) { detail = string }
                }
            }
        } catch {
            return (nil, nil)
        }
        return (code, detail)
    }
}
