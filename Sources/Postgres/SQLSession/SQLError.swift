/// An error as PostgreSQL reports it. It is a value, because PostgreSQL's own errors are long jumps
/// that must never cross a Swift frame.
package import Base

package struct SQLError: Error, Sendable {
    /// The SQLSTATE codes in use, named as in PostgreSQL's list.
    package enum State: String, Sendable {
        case connectionFailure = "08006"
        case transactionResolutionUnknown = "08007"
        case protocolViolation = "08P01"
        case featureNotSupported = "0A000"
        case dataException = "22000"
        case numericValueOutOfRange = "22003"
        case sequenceLimitExceeded = "2200H"
        case invalidParameterValue = "22023"
        case notNullViolation = "23502"
        case uniqueViolation = "23505"
        case serializationFailure = "40001"
        case deadlockDetected = "40P01"
        case insufficientPrivilege = "42501"
        case undefinedColumn = "42703"
        case duplicateTable = "42P07"
        case invalidTableDefinition = "42P16"
        case diskFull = "53100"
        case outOfMemory = "53200"
        case configurationLimitExceeded = "53400"
        case programLimitExceeded = "54000"
        case objectNotInPrerequisiteState = "55000"
        case lockNotAvailable = "55P03"
        case queryCanceled = "57014"
        case ioError = "58030"
        case configFileError = "F0000"
        case internalError = "XX000"
        case dataCorrupted = "XX001"
    }

    package var state: State
    package var message: String
    package var detail: String?
    package var hint: String?
    /// The name of the violated constraint.
    package var constraint: Bytes?
    /// The key whose values the detail shows, or the prefix of its path.
    package var shownKey: Key?
    /// The table whose description has changed in the cluster, and has to be loaded again.
    package var staleTable: Table?
    /// Whether a commit has met a changed guard, and may succeed at a newer version.
    var isGuardChange = false

    package init(
        _ state: State, _ message: String, detail: String? = nil, hint: String? = nil,
        showing key: Key? = nil
    ) {
        shownKey = key
        self.state = state
        self.message = message
        self.detail = detail
        self.hint = hint
    }

    static func conflict(on key: Key?) -> SQLError {
        SQLError(
            .serializationFailure, "could not serialize access due to concurrent update",
            detail: key.map { "Another transaction has changed the key \(quoted($0.bytes))." },
            hint: "Repeat the transaction.", showing: key)
    }

    /// The cluster checks an index of `martlet index create` at the commit.
    static func duplicate(inDeclaredIndex name: Bytes, key: Key?) -> SQLError {
        var error = SQLError(
            .uniqueViolation, "duplicate key value violates unique constraint \(quoted(name))",
            detail: key.map { "Another row has the values of the key \(quoted($0.bytes))." },
            hint: "Use other values. martlet index list shows the columns of this index.",
            showing: key)
        error.constraint = name
        return error
    }

    static var lostLock: SQLError {
        SQLError(
            .serializationFailure, "the transaction has lost the lock of a selected row",
            detail: "Martlet ends locks after a failure, and after ten minutes.",
            hint: "Repeat the transaction.")
    }

    /// - Parameter key: the changed key; nil if the transaction has read too much to find it.
    static func releasedLock(changing key: Key?) -> SQLError {
        SQLError(
            .serializationFailure,
            "the transaction had to release a selected row, and its reads may be outdated",
            detail: conflict(on: key).detail,
            hint: "Repeat the transaction. It keeps its locks if it waits for no table lock of "
                + "another server, and if the columns of its foreign keys have indexes.",
            showing: key)
    }

    static var guardChange: SQLError {
        var error = SQLError(
            .serializationFailure, "other transactions keep locking a table that this one writes",
            hint: "Repeat the transaction. Begin it with LOCK TABLE if this error persists.")
        error.isGuardChange = true
        return error
    }

    static func overtaken(_ table: Table) -> SQLError {
        SQLError(
            .serializationFailure,
            "another transaction has locked table \(quoted(table.description.name)) while this "
                + "one was writing it",
            hint: "Repeat the transaction. Begin it with LOCK TABLE if this error persists.")
    }

    static func stale(_ table: Table) -> SQLError {
        var error = SQLError(
            .serializationFailure,
            "the definition of table \(quoted(table.description.name)) has changed in Martlet",
            hint: "Repeat the transaction. If this error persists, run CALL martlet.refresh().")
        error.staleTable = table
        return error
    }

    static func unknownOutcome(_ reason: String) -> SQLError {
        SQLError(
            .transactionResolutionUnknown, "the transaction may or may not have committed",
            detail: reason,
            hint: "Read a row that it wrote before you repeat it. It may still commit.")
    }

    static func unexpectedResponse(_ problem: String) -> SQLError {
        SQLError(
            .protocolViolation, "unexpected response from Martlet: \(problem)",
            hint: "Check that the URL of martlet.attach names a Martlet node.")
    }
}

/// A name or key for a message. Bytes that are not text become replacement characters.
func quoted(_ bytes: Bytes) -> String {
    "\"\(String(decoding: bytes.map { $0 == 0 ? 0xFF : $0 }, as: UTF8.self))\""
}

func ascii(_ character: Unicode.Scalar) -> UInt8 { UInt8(ascii: character) }

func isDigit(_ byte: UInt8) -> Bool { byte >= 0x30 && byte <= 0x39 }
