/// A failpoint during a request: the front responds as if it had no memory left.
internal import API
internal import Failpoints
internal import Injection

extension FrontState {
    // Hot path: twice per request.
    @inline(__always)
    func failure(at point: Failpoint) -> Problem? {
        guard let fault = failpoints.reached(point) else { return nil }
        return Problem(
            .overloaded, "The failpoint \(point.name) is set to \(fault.rawValue).")
    }
}
