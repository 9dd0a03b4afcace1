/// Checks a condition that is true regardless of clients, disks and networks, and ends the process
/// if it is not.
///
/// Release builds check it too: a store that continues after a bug can lose data. Invalid input is
/// no bug and results in an error, a failing disk in a `StorageError`.
@inlinable
package func invariant(
    _ condition: @autoclosure () -> Bool, _ message: @autoclosure () -> String,
    file: StaticString = #fileID, line: UInt = #line
) {
    precondition(condition(), "invariant broken: \(message())", file: file, line: line)
}
