/// Quotes a user's text in a message, which must stay short however long the text is.

extension Bytes {
    /// The bytes of a name or a value that a message shows.
    package static let citedCountMax = 64

    package var cited: String {
        "\"\(String(decoding: prefix(Self.citedCountMax), as: UTF8.self))\""
    }
}
