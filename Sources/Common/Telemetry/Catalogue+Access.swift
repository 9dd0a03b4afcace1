/// The metrics of access control. No label contains a token. `martlet_errors_total` counts the
/// refusals.

extension Metric {
    package static let tokens = Metric(
        "martlet_tokens", .gauge, help: "Tokens in this node's copy.")
    package static let tokensEnforced = Metric(
        "martlet_tokens_enforced", .gauge, help: "1 if requests to this node need a token.")
    package static let tokenCopyAge = Metric(
        "martlet_token_copy_age_seconds", .gauge, unit: .seconds,
        help: "Time since region 1 last confirmed this node's copy of the tokens.")

    static let access = [tokens, tokensEnforced, tokenCopyAge]
}
