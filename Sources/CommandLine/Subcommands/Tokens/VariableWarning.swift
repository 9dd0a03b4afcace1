/// The warning of the commands about a prefix such as `users/{sub}/` that is taken literally.
internal import API
internal import Base
internal import CommandSupport
internal import Settings

/// The command checks the prefixes itself, so that it also warns with a node of an earlier release.
func warnOfVariable(
    in prefixes: [Bytes], advice: String = "end the prefix before the braces to cover all users"
) {
    guard let variable = prefixes.compactMap({ Key($0).apparentVariable }).first else { return }
    let fact =
        "\(variable) matches only keys with these braces, because only the rights of a token for "
        + "JWTs have variables"
    report(Diagnosis(.warning, "variable_is_literal", fact, advice: advice), format: .text)
}
