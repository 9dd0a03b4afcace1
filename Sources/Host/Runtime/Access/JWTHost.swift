/// Verifies the JWTs of one core. Any stranger can cause this work, so it has a share of the time.
internal import API
internal import Base
internal import HTTP
internal import JOSE
internal import NIOCore
internal import NIOPosix
internal import Node
internal import TokenRules

/// `@unchecked Sendable`: the variables are used only on `loop`.
final class JWTHost: @unchecked Sendable {
    /// An eighth of a thread verifies about a thousand signatures per second.
    static let coresPerThread = 8
    /// The least charge for a refusal: about what its request costs the loop. A fault that shows
    /// before the signature would otherwise not slow its client down.
    private static let refusalNanoseconds: UInt64 = 100_000

    weak var core: Core?
    private let loop: any EventLoop
    private let threads: NIOThreadPool
    private var threadShare = WorkShare(oneIn: coresPerThread)
    /// The share for verifying on the event loop. It is small, because all requests of the core
    /// wait meanwhile.
    private var loopShare = WorkShare(oneIn: 50)

    init(loop: any EventLoop, threads: NIOThreadPool) {
        (self.loop, self.threads) = (loop, threads)
    }

    /// Verifies a JWT on a thread. The gateway queues the JWTs, and asks for one at a time.
    func verify(
        _ text: Bytes, _ digest: SecretDigest, by table: TokenTable, _ withdrawn: WithdrawnKeys
    ) {
        guard threadShare.nextStart <= Clocks.monotonic() else {
            _ = loop.schedule(at: threadShare.nextStart) {
                self.verify(text, digest, by: table, withdrawn)
            }
            return
        }
        threads.submit { [self] state in
            // The node is stopping. It closes the connections, which cancels their requests.
            guard state == .active else { return }
            let start = Clocks.threadNanoseconds()
            let result = JWTVerifier.verify(
                text, by: table, withdrawn: withdrawn, at: Clocks.wall())
            let spent = Clocks.threadNanoseconds() - start
            let cost =
                if case .failure = result { max(spent, Self.refusalNanoseconds) } else { spent }
            loop.execute { [self] in
                threadShare.charge(nanoseconds: cost, at: Clocks.monotonic())
                core?.handle(.gateway(.jwtVerified(digest, revision: table.revision, result)))
            }
        }
    }

    /// Judges the sender of a large body. The front cannot wait, so a new JWT is verified in place.
    func screen(
        _ text: Bytes, _ digest: SecretDigest, by copy: AccessCopy, at now: Now
    ) -> BodyVerdict {
        if core?.knows(jwt: digest, at: now.wall) == true { return .read }
        guard loopShare.nextStart <= now.instant else { return .undecided }
        let start = Clocks.threadNanoseconds()
        defer { loopShare.charge(nanoseconds: Clocks.threadNanoseconds() - start, at: now.instant) }
        do throws(JWTFault) {
            let jwt = try JWTVerifier.verify(text, by: copy.table, at: now.wall).get()
            _ = try copy.table.caller(for: jwt, at: now.wall)
            return .read
        } catch {
            // The gateway may still fetch the unknown key from the issuer.
            if case .unknownKey = error { return .undecided }
            return .refuse(copy.refusal(of: error, at: now.instant))
        }
    }
}
