/// The output formats of commands that print a table. `--json` is short for `--output json`.
internal import ArgumentParser
package import Base
package import CommandSupport
internal import Glibc
internal import Settings
internal import Terminal

enum OutputForm: String, CaseIterable, ExpressibleByArgument {
    case json, yaml, table, tsv
}

package struct OutputOptions: ParsableArguments {
    @Flag(help: "Print JSON: the same as --output json.") var json = false

    @Option(
        name: .shortAndLong,
        help: ArgumentHelp(
            "The form of the output; tsv has tabs between columns. "
                + "[table on a terminal, else tsv]", valueName: "form"))
    var output: OutputForm?

    package init() {}

    package func validate() throws {
        if json, let output, output != .json {
            throw ValidationError("--json and --output \(output.rawValue) exclude each other.")
        }
    }

    /// True for JSON and YAML.
    package var isDocument: Bool { form == .json || form == .yaml }

    /// True for JSON. Problem documents of the node are then printed too.
    var isJSON: Bool { form == .json }

    package var isAligned: Bool { form == .table }

    private var form: OutputForm {
        if json { return .json }
        return output ?? (StandardStream.isInteractive(STDOUT_FILENO) ? .table : .tsv)
    }

    /// Whether a failure is printed as JSON. This searches the raw arguments, because no parsed
    /// command exists after a usage error.
    package static func wantsJSON(_ arguments: [String]) -> Bool {
        let words = arguments.prefix { $0 != "--" }
        return words.contains { ["--json", "--output=json"].contains($0) }
            || zip(words, words.dropFirst()).contains {
                ["--output", "-o"].contains($0) && $1 == "json"
            }
    }

    /// Prints a JSON document unchanged or as YAML, where `---` separates several documents.
    package func emitDocument(_ json: Bytes, isFirst: Bool = true) throws(CommandFailure) {
        guard form == .yaml else { return emit(json) }
        guard let text = YAMLText.text(ofJSON: json) else {
            throw CommandFailure(
                Diagnosis(
                    .error, "answer_unreadable", "the answer is no JSON document",
                    advice: "the same with --output json"), .fault)
        }
        emit(Bytes(((isFirst ? "" : "---\n") + text).utf8))
    }
}
