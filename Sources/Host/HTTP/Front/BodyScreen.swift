/// Refuses the request of a stranger by its head, before `100 Continue`, and before its body takes
/// memory or is decompressed. A small body is read first, so that the connection stays usable.
package import API
package import Base

package protocol BodyScreen: AnyObject {
    /// Returns nil if the body may be read. The gateway checks the request in any case.
    func refusal(
        of method: Method, _ target: Bytes, from sender: Sender, requestID: () -> Bytes
    ) -> Problem?
}

extension FrontState {
    /// - Parameter headers: gets the id under which a refusal is logged.
    fileprivate func screen(
        _ method: Method, _ target: Bytes, _ headers: inout RequestHeaders, from sender: Sender,
        isLarge: Bool
    ) -> Problem? {
        guard isLarge || headers[.contentEncoding] != nil else { return nil }
        return bodyScreen?.refusal(of: method, target, from: sender) {
            if let id = RequestID.of(headers) { return id }
            let id = names.next()
            headers.append(.requestID, id)
            return id
        }
    }

    func screen(_ head: inout HTTP1Head, from sender: Sender) -> Problem? {
        let isLarge = head.hasLargeBody || head.expectsContinue
        return screen(head.method, head.target, &head.headers, from: sender, isLarge: isLarge)
    }
}

extension HTTP2Session {
    func takeCredential(_ field: UnsafeBufferPointer<UInt8>) {
        slab[headerStream].credential = credentials.read(
            UnsafeRawBufferPointer(field), after: slab[headerStream].credential)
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
        return state.screen(method, target, &slab[index].headers, from: sender, isLarge: isLarge)
    }
}
