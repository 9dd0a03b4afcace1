// The manual page, which .ci/manual-page writes from the help texts of the program.
import Foundation
import ProcessSupport
import Testing

@Suite struct ManualPageTests {
    @Test func sharedOptionsAndVariablesAreExplainedOnce() throws {
        let page = try Tool.succeed(
            Tool.python(tool: "python", ".ci/manual-page", Program.binary.path),
            within: .seconds(60))
        #expect(page.ranges(of: ".TP\n\\fB\\-\\-tls\\-ca\\fR").count == 1)
        let sections = page.components(separatedBy: "\n.SH ")
        let environment = try #require(sections.first { $0.hasPrefix("ENVIRONMENT\n") })
        for name in ["CONFIG", "DATA_DIR", "TIMEOUT", "TLS_CA", "URL"] {
            #expect(environment.ranges(of: ".TP\n\\fBMARTLET_\(name)\\fR\n").count == 1, "\(name)")
        }
    }
}
