/// Facts about the build for `/v1/status` and `/metrics`.

package struct BuildInfo: Hashable, Sendable {
    /// The semantic version.
    package var version: String
    /// The commit; `unknown` if it was not set at build time.
    package var revision: String
    /// The version of the Swift compiler.
    package var swift: String

    package init(version: String, revision: String, swift: String) {
        self.version = version
        self.revision = revision
        self.swift = swift
    }
}
