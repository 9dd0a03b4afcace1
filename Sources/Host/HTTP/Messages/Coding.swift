/// Decompresses request bodies and compresses responses with gzip.
internal import API
internal import Base
internal import Failpoints
internal import Injection

extension FrontState {
    /// The response in the coding that the client accepts, before its size is counted. If the
    /// coding depends on Accept-Encoding, the response names that field in any case (RFC 9110
    /// §12.5.5).
    func encoded(_ response: Response, takesGzip: Bool) -> Response {
        guard response.mayBeCoded else { return response }
        var answer = response
        answer.vary(on: .acceptEncoding)
        guard takesGzip, failpoints.reached(.httpDeflate) != .kept else { return answer }
        if lastCoding.plain != response.body {
            lastCoding = (response.body, gzipEncoder.encode(response.body))
        }
        let coded = lastCoding.coded
        if coded.count < response.body.count { answer.encode(coded, as: "gzip") }
        return answer
    }

    /// Decompresses a part of a body.
    /// - Parameter held: the bytes in memory that are counted for the request; the output is added.
    /// - Returns: the reason if the request is refused.
    func undo(
        _ piece: UnsafeRawBufferPointer, by decoder: GzipDecoder, onto body: inout Bytes?,
        held: inout Int
    ) -> Problem? {
        if let problem = failure(at: .httpInflate) { return problem }
        let sent = decoder.received + piece.count
        guard sent <= Limits.bodyBytes else { return FrontProblems.bodyTooLarge(sent) }
        var problem: Problem?
        let outcome = decoder.feed(piece) { bytes in
            let size = (body?.count ?? 0) + bytes.count
            if size > Limits.bodyBytes {
                problem = FrontProblems.decodedBodyTooLarge()
            } else if size > max(Limits.gunzipBytesAlways, Limits.gunzipGrowth * sent) {
                problem = FrontProblems.bodyGrowsTooMuch()
            } else if !holdRequestBytes(bytes.count) {
                problem = FrontProblems.requestsTakeTooMuchMemory()
            } else {
                held += bytes.count
                body?.append(contentsOf: bytes)
            }
            return problem == nil
        }
        if case .failed(let failure) = outcome { return FrontProblems.notGzip(failure) }
        return problem
    }

    /// Ends the decompression after the whole body has arrived, and returns the reason if the
    /// request is refused.
    func finishUndoing(
        _ request: inout Request, by decoder: GzipDecoder?, held: inout Int
    ) -> Problem? {
        guard ContentCoding.isUndone(request.method, request.target, request.headers) else {
            return nil
        }
        request.headers.remove(.contentEncoding)
        guard request.body != nil else { return nil }
        guard let decoder, decoder.isDone else { return FrontProblems.notGzip(.truncated) }
        releaseRequestBytes(GzipDecoder.stateBytes)
        held -= GzipDecoder.stateBytes
        return nil
    }
}
