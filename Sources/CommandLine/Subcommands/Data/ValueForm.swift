/// The option of the commands that can print JSON values as JSON, instead of as strings.
internal import ArgumentParser

struct ValueForm: ParsableArguments {
    @Flag(help: "In JSON output, give values that are JSON as value_json, not as strings.")
    var valueJson = false

    /// The query parameter that selects this encoding.
    var query: String { valueJson ? "encoding=json" : "" }

    func check(base64: Bool) throws {
        if valueJson, base64 {
            throw ValidationError("--value-json and --base64 exclude each other.")
        }
    }
}
