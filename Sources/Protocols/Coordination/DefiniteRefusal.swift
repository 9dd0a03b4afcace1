/// Tells a step that has had no effect from one whose outcome is unknown.
package import Commands

extension Outcome {
    /// The reason why a step has certainly had no effect.
    package var definiteRefusal: Refusal? {
        guard case .refused(let refusal) = self else { return nil }
        if case .outcomeUnknown = refusal { return nil }
        return refusal
    }
}
