/// Refuses the request of a stranger by its head, before `100 Continue`, and before its body takes
/// memory or is decompressed. A small body is read first, so that the connection stays usable.
package import API
package import Base
package import TokenRules

package protocol BodyScreen: AnyObject {
    /// Decides whether a request's body is read. If so, the gateway still checks the request.
    func verdict(
        on method: Method, _ target: Bytes, from sender: Sender, jwt: Bytes?,
        requestID: () -> Bytes
    ) -> BodyVerdict

    /// False if the sender may use as much of the node as it likes.
    func hasLimits(_ credential: Credential) -> Bool
}

package enum BodyVerdict {
    case read
    case refuse(Problem)
    /// Only the gateway can judge the JWT. A core reads one such body at a time. A rate limit would
    /// not bound the memory of these bodies, because a slow one can stay for hours.
    case undecided
}

extension FrontState {
    /// - Parameters:
    ///   - headers: gets the id under which a refusal is logged.
    ///   - follow: makes a function that tells whether the request is still open.
    fileprivate func screen(
        _ method: Method, _ target: Bytes, _ headers: inout RequestHeaders, from sender: Sender,
        isLarge: Bool, follow: () -> () -> Bool
    ) -> Problem? {
        guard isLarge || headers[.contentEncoding] != nil, let bodyScreen else { return nil }
        let verdict = bodyScreen.verdict(on: method, target, from: sender, jwt: headers.jwt) {
            if let id = RequestID.of(headers) { return id }
            let id = names.next()
            headers.append(.requestID, id)
            return id
        }
        switch verdict {
        case .read: return nil
        case .refuse(let problem): return problem
        case .undecided:
            guard !hasUndecidedBody() else { return FrontProblems.unverifiedBody() }
            hasUndecidedBody = follow()
            return nil
        }
    }
}

extension HTTP1Session {
    func screen(_ head: inout HTTP1Head, as sequence: Int32) -> Problem? {
        let isLarge = head.hasLargeBody || head.expectsContinue
        let (method, target) = (head.method, head.target)
        return state.screen(method, target, &head.headers, from: sender, isLarge: isLarge) {
            { [weak self] in self?.exchanges.contains { $0.sequence == sequence } == true }
        }
    }
}

extension HTTP2Session {
    func takeCredential(_ field: UnsafeBufferPointer<UInt8>) {
        slab[headerStream].credential = credentials.read(
            UnsafeRawBufferPointer(field), after: slab[headerStream].credential,
            into: &slab[headerStream].headers)
    }

    func sender(of index: Int) -> Sender {
        var sender = sender
        sender.credential = slab[index].credential
        return sender
    }

    /// A length of 0 means that the body has no announced size.
    func screen(_ index: Int) -> Problem? {
        let isSmall = 1...Limits.unauthenticatedBodyBytes ~= slab[index].contentLength
        let isLarge = !isSmall || slab[index].expectation == .proceed
        let (method, target, sender) = (slab[index].method, slab[index].target, sender(of: index))
        let id = slab[index].id
        return state.screen(method, target, &slab[index].headers, from: sender, isLarge: isLarge) {
            { [weak self] in self?.index(of: id) != nil }
        }
    }
}
