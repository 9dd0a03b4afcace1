// Every house rule, applied to the whole repository.
import Foundation
import Telemetry
import Testing

@Suite struct TidyTests {
    @Test(arguments: Shape.rules + Words.rules) func holds(_ rule: Rule) {
        // The rules about words are full of the words, and their tests of what breaks them.
        let files = SourceTree.written.filter { !$0.path.hasPrefix("Tests/TidyTests/") }
        let violations = rule.violations(in: files)
        #expect(violations.isEmpty, "\n\(violations.map(\.description).joined(separator: "\n"))")
    }

    @Test(arguments: Shape.rules) func holdsHereToo(_ rule: Rule) {
        let files = SourceTree.written.filter { $0.path.hasPrefix("Tests/TidyTests/") }
        let violations = rule.violations(in: files)
        #expect(violations.isEmpty, "\n\(violations.map(\.description).joined(separator: "\n"))")
    }

    @Test func theTopHoldsOnlyWhatTheHousePlanSays() {
        let allowed: Set<String> = [
            "Package.swift", "Sources", "Tests", "openapi.yaml", "docker", "README.md",
            "ARCHITECTURE.md", "LICENSE", "Makefile", "CHANGELOG.md", "codegen", "docs", ".ci",
            "make", ".github", ".gitignore", ".swift-format",
        ]
        let top = Set(
            SourceTree.paths.compactMap { $0.split(separator: "/").first.map(String.init) })
        #expect(top.subtracting(allowed).sorted() == [])
    }

    @Test func aTypeNameHasOneMeaning() {
        let declaration = /(?:\w+ )*(?:struct|enum|class|protocol) (\w+)/
        let names = SourceTree.swift.filter(\.isSource).flatMap(\.code)
            .filter { $0.first?.isLetter == true && !$0.contains("import") }
            .compactMap { $0.prefixMatch(of: declaration)?.1 }
        #expect(Dictionary(grouping: names) { $0 }.filter { $1.count > 1 }.keys.sorted() == [])
    }

    @Test func arrowsPointDown() throws {
        let manifest = Manifest(try SourceTree.text("Package.swift"))
        #expect(manifest.targets.count > 10, "the manifest is not read as it is written")
        #expect(manifest.violations() == [])
        #expect(manifest.unused(in: SourceTree.swift) == [])
    }

    // Test targets and their shared support targets need not be listed.
    @Test func theArchitectureNamesEveryTarget() throws {
        let manifest = Manifest(try SourceTree.text("Package.swift"))
        let targets = Set(manifest.targets.filter { !$0.isTest }.map(\.name))
        let text = try SourceTree.text("ARCHITECTURE.md")
        let section = text.components(separatedBy: "\n## Targets\n").last ?? ""
        let rows = section.components(separatedBy: "\n## ")[0].split(separator: "\n")
            .filter { $0.hasPrefix("| `") }
        let named = rows.flatMap { row in
            row.split(separator: "|")[0].matches(of: /`([^`]+)`/).map { String($0.1) }
        }
        #expect(named.count == Set(named).count)
        #expect(targets.subtracting(named).sorted() == [], "not in ARCHITECTURE.md")
        #expect(Set(named).subtracting(targets).sorted() == [], "not in Package.swift")
    }

    @Test(arguments: ["ARCHITECTURE.md"] + SourceTree.paths.filter { $0.hasPrefix("docs/dev/") })
    func documentsNameCodeThatExists(_ path: String) throws {
        #expect(CodeNames.missing(in: try SourceTree.text(path)) == [], "\(path)")
    }

    @Test func aNameThatDoesNotExistIsFound() {
        let text = """
            `Gateway.begin`, `Gateway.brew`, `NoSuchType`, `Sources/None.swift`, `ReadRule`,
            `Region+Reads.swift`
            """
        let missing = CodeNames.missing(in: text)
        #expect(missing == ["Gateway.brew", "NoSuchType", "Sources/None.swift"])
    }

    @Test func everyMergeIsFinished() throws {
        let marks = ["<", ">"].map { String(repeating: $0, count: 7) + " " }
        let endings = [
            ".md", ".yaml", ".yml", ".json", ".swift", ".txt", ".py", ".proto", ".sql", ".toml",
        ]
        for path in SourceTree.paths where endings.contains(where: path.hasSuffix) {
            let lines = try SourceTree.text(path).split(separator: "\n")
            #expect(!lines.contains { line in marks.contains(where: line.hasPrefix) }, "\(path)")
        }
    }

    @Test func noFileIsLeftFromLoadingThePackage() {
        let names = SourceTree.paths.filter { $0.hasSuffix("/Placeholder.swift") }
        #expect(names == [])
    }

    @Test func metricsInTheDocsAreTheMetricsInTheCode() throws {
        let rows = MetricTable.rows(in: try SourceTree.text("docs/metrics.md"))
        let differences = MetricTable.differences(docs: rows, code: MetricTable.fromCode)
        #expect(differences == [])
    }

    @Test(
        arguments:
            SourceTree.paths.filter { path in
                ["docker/", "docs/", "Sources/Page/"].contains(where: path.hasPrefix)
                    && !path.hasSuffix(".png")
            })
    func monitoringSpeaksOnlyOfMetricsThatExist(_ path: String) throws {
        let unknown = MetricTable.unknownNames(
            in: try SourceTree.text(path), code: MetricTable.fromCode)
        #expect(unknown == [], "\(path)")
    }

    @Test func everyMetricIsFed() {
        let catalogue = "Sources/Telemetry/Catalogue"
        let declared = SourceTree.swift.filter { $0.path.hasPrefix(catalogue) }.flatMap(\.lines)
            .compactMap { $0.firstMatch(of: /static let (\w+) = Metric\(/).map { String($0.1) } }
        let users = SourceTree.swift.filter { $0.isSource && !$0.path.hasPrefix(catalogue) }
            .flatMap(\.code).joined(separator: "\n")
        let unfed = declared.filter { name in
            !users.hasOne(of: [".\(name),", "Metric.\(name)"].map { Array($0.utf8) })
        }
        #expect(declared.count == Metric.all.count)
        #expect(unfed == [])
    }
}
