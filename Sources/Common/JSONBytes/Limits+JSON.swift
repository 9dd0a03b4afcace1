/// Limits of the nesting of JSON values.
package import Base

extension Limits {
    /// Maximum nesting of a stored value. The scanner needs a stack frame for each level.
    package static let rowDepth = 512
    /// Maximum nesting of a value that a response has as JSON. Some parsers stop at 64 levels.
    package static let embeddedDepth = 32
}
