/// The arguments of the program, without its name.
///
/// This replaces `CommandLine.arguments`, which is empty if a library in LD_PRELOAD has set an
/// environment variable.
private import CArguments

package enum ProgramArguments {
    /// The arguments as text. Invalid UTF-8 is replaced, so such an argument differs from the
    /// input.
    package static var words: [String] { indices.map { String(cString: arguments_word($0)) } }

    /// The number of the first argument that is not UTF-8, counted from 1; nil if all are.
    package static var firstThatIsNotText: Int? {
        indices.first { String(validatingCString: arguments_word($0)) == nil }.map { Int($0) }
    }

    private static var indices: Range<Int32> { 1..<max(1, arguments_count()) }
}
