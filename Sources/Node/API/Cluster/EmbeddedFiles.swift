/// The files that a node serves as they are. The program embeds them and passes them in, so that a
/// change of one compiles no library again.
package import Base

package final class EmbeddedFiles: Sendable {
    /// openapi.yaml, and its JSON form.
    let contractYAML: Bytes
    let contractJSON: Bytes
    /// The page and the JavaScript client, by their paths below `/ui/`.
    let page: [String: Bytes]

    package init(contractYAML: Bytes = [], contractJSON: Bytes = [], page: [String: Bytes] = [:]) {
        (self.contractYAML, self.contractJSON, self.page) = (contractYAML, contractJSON, page)
    }
}
