/// The node's certificate: creates the TLS handler of each new connection and reloads changed
/// files.
///
/// A connection keeps the certificate with which it started. New files are loaded completely before
/// they replace the old ones. If they are invalid, the node reports them and keeps the old ones, so
/// that a failed renewal does not stop it. The context is created again once a day to change the
/// keys of the session tickets, which have to be short-lived (RFC 8446 §8.1).
///
/// With authorities, the node also presents its certificate to other stores. It therefore has to be
/// valid for both ends of a connection and signed by these authorities. This is checked when the
/// files are loaded, because otherwise no other store would accept this node.
package import Base
private import Synchronization

package final class TLSAcceptor: Sendable {
    package enum Reload: Hashable, Sendable {
        case unchanged
        case replaced(TLSIdentity)
        /// The new files are invalid, and the old ones stay in use.
        case kept(TLSFileError)
    }

    package struct Paths: Hashable, Sendable {
        package var certificate: String
        package var key: String
        /// The authorities of the other stores; nil if no store is trusted.
        package var authorities: String?

        package init(certificate: String, key: String, authorities: String? = nil) {
            self.certificate = certificate
            self.key = key
            self.authorities = authorities
        }
    }

    private struct Files {
        var certificate: TLSFile
        var key: TLSFile
        var authorities: TLSFile?

        init(_ paths: Paths) throws(TLSFileError) {
            certificate = try TLSFiles.file(paths.certificate)
            key = try TLSFiles.file(paths.key)
            if let path = paths.authorities { authorities = try TLSFiles.file(path) }
        }

        /// The contents show a change, because file times are unreliable when files are renamed.
        var contents: [Bytes?] { [certificate.bytes, key.bytes, authorities?.bytes] }
    }

    private struct Loaded {
        var server: TLSContext
        var peer: TLSContext?
        var files: Files
    }

    private struct State {
        var loaded: Loaded
        var madeAt: WallTime
    }

    package let paths: Paths
    private let state: Mutex<State>

    private static let ticketKeysLast = Duration.seconds(86_400)

    package init(_ paths: Paths, now: WallTime) throws(TLSFileError) {
        self.paths = paths
        state = Mutex(State(loaded: try Self.load(Files(paths), now), madeAt: now))
    }

    /// The contents of the certificate in use.
    package var identity: TLSIdentity? { state.withLock { $0.loaded.server.identity } }

    /// The context for new incoming connections.
    package var serverContext: TLSContext { state.withLock { $0.loaded.server } }

    /// The context for connections to other stores; nil without authorities.
    package var peerContext: TLSContext? { state.withLock { $0.loaded.peer } }

    /// Reloads the files if they have changed; called once a minute and on SIGHUP.
    package func reload(now: WallTime) -> Reload {
        let loaded: Loaded
        do throws(TLSFileError) {
            loaded = try Self.load(Files(paths), now)
        } catch {
            return .kept(error)
        }
        return state.withLock { state in
            let isChanged = state.loaded.files.contents != loaded.files.contents
            let age = now.milliseconds - min(state.madeAt.milliseconds, now.milliseconds)
            if isChanged || age >= Self.ticketKeysLast.wholeNanoseconds / 1_000_000 {
                state = State(loaded: loaded, madeAt: now)
            }
            guard isChanged, let identity = loaded.server.identity else { return .unchanged }
            return .replaced(identity)
        }
    }

    /// Creates the handler for a connection whose first byte is TLS; called on its event loop.
    package func makeHandler() -> TLSHandler {
        TLSHandler(TLSSession(serverContext))
    }

    /// Says why a start would fail now, or why new connections do (`isInUse`). Open connections
    /// show neither. Blocks.
    /// - Parameter host: the name by which other stores call this one.
    package func problem(as host: String?, at now: WallTime) -> (text: String, isInUse: Bool)? {
        func problem(of files: Files) -> String? {
            do throws(TLSFileError) {
                let context = try Self.load(files, now).server
                guard let host, !context.isFor(host) else { return nil }
                return "\(paths.certificate) is not valid for \(host)"
            } catch {
                return error.description
            }
        }
        let used = state.withLock { $0.loaded.files }
        if let text = problem(of: used) { return (text, true) }
        do throws(TLSFileError) {
            let stored = try Files(paths)
            return stored.contents == used.contents ? nil : problem(of: stored).map { ($0, false) }
        } catch {
            return (error.description, false)
        }
    }

    private static func load(_ files: Files, _ now: WallTime) throws(TLSFileError) -> Loaded {
        let (certificate, key) = (files.certificate, files.key)
        guard let file = files.authorities else {
            return Loaded(
                server: try TLSContext.server(certificate: certificate, key: key, now: now),
                files: files)
        }
        let authorities = try TLSAuthorities(file)
        let own = try OwnCertificate(certificate, key, now: now)
        for use in TLSAuthorities.Use.allCases {
            guard let reason = authorities.rejection(of: own.chain, for: use, at: now) else {
                continue
            }
            throw .notOfPeers(
                path: certificate.path, authorities: file.path, use: "\(use)", reason: reason)
        }
        return Loaded(
            server: try TLSContext.server(
                certificate: certificate, key: key, authorities: authorities, now: now),
            peer: try TLSContext.peer(own, certificate.path, authorities: authorities),
            files: files)
    }
}
