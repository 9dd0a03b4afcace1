// The names of code that the documentation mentions, in backticks: `File.function`, `Type` and
// paths. A name that no longer exists sends a reader to a place that is not there.

enum CodeNames {
    /// Base names of the files under Sources, such as `Region+Reads`, each with its code.
    private static let files: [String: String] = {
        var found: [String: String] = [:]
        for file in SourceTree.swift where file.isSource {
            let name = file.path.split(separator: "/").last.map(String.init) ?? ""
            // Two targets may have a file of the same name.
            found[String(name.dropLast(".swift".count)), default: ""] +=
                file.code.joined(separator: "\n") + "\n"
        }
        return found
    }()

    private static let types: Set<String> = {
        let declaration = /\b(?:struct|class|enum|protocol|typealias|actor) (\w+)/
        // Regular expressions are slow, so that only lines with one of these words are tried.
        let words = ["struct ", "class ", "enum ", "protocol ", "typealias ", "actor "]
        let needles = words.map { Array($0.utf8) }
        let lines = SourceTree.swift.filter(\.isSource).flatMap(\.code)
            .filter { $0.hasOne(of: needles) }
        return Set(lines.flatMap { $0.matches(of: declaration).map { String($0.1) } })
    }()

    /// What `text` names and the repository does not have.
    static func missing(in text: String) -> [String] {
        let names = text.matches(of: /`([^`\n]+)`/).map { String($0.1) }
        return names.filter { !exists($0) }
    }

    private static func exists(_ name: String) -> Bool {
        if name.contains(/^[\w+]+\.swift$/) {
            return SourceTree.paths.contains { $0.hasSuffix("/\(name)") || $0 == name }
        }
        let member = /([A-Z]\w*(?:\+\w+)*)\.([a-z]\w*)/
        if let (_, file, function) = name.wholeMatch(of: member)?.output {
            guard let code = files[String(file)] else { return false }
            return code.contains("func \(function)(") || code.contains("func \(function)<")
                || code.contains("var \(function):") || code.contains("case \(function)")
        }
        if name.contains(/^(?:Sources|Tests|docs|docker|codegen|make|\.ci)\//) {
            return SourceTree.paths.contains { $0 == name || $0.hasPrefix(folder(name)) }
        }
        guard name.contains(/^[A-Z][a-z]+[A-Z0-9]\w*(?:\+\w+)?$/) else { return true }
        return files[name] != nil || types.contains(name)
            || SourceTree.paths.contains {
                $0.contains("s/\(name)/") || $0.hasSuffix("/\(name).swift")
            }
    }

    private static func folder(_ name: String) -> String { name.hasSuffix("/") ? name : name + "/" }
}
