/// The lock table of PostgreSQL, which names a key by its hash.
internal import Base
internal import CPostgres
internal import SQLSession

final class PostgresLocks: MirrorTable {
    private let sockets: Sockets

    init(beside sockets: Sockets) { self.sockets = sockets }

    var capacity: Int { Int(martlet_host_lock_capacity()) }
    var subtransaction: UInt32 { martlet_host_subtransaction() }

    func take(_ name: LockName, milliseconds: Int?) throws(SQLError) -> Bool {
        var isTaken = false
        let succeeded = martlet_host_lock(
            hash(name), name.strength.rawValue, Int32(clamping: milliseconds ?? -1),
            sockets.waitingSocket ?? -1, &isTaken)
        // The C layer raises the error of PostgreSQL in place of this one.
        guard succeeded else { throw SQLError(.queryCanceled, "canceling statement") }
        return isTaken
    }

    func release(_ name: LockName) { martlet_host_unlock(hash(name), name.strength.rawValue) }

    func hasHolder(against name: LockName) -> Bool {
        martlet_host_is_excluded(hash(name), name.strength.rawValue)
    }

    private func hash(_ name: LockName) -> UInt64 { Fingerprint(of: name.key.bytes).low }
}
