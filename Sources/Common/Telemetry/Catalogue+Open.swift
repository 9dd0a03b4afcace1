/// The metrics of open transactions.
extension Metric {
    package static let openTransactions = Metric(
        "martlet_open_txns", .gauge, help: "Open transactions that this node coordinates.")

    package static let openTransactionBytes = Metric(
        "martlet_open_txn_bytes", .gauge, unit: .bytes,
        help: "Memory of their writes, reads and locks. Steps are refused above 256 MiB.")

    package static let openTransactionsEnded = Metric(
        "martlet_open_txns_ended_total", .counter, labels: ["result"],
        help: "Open transactions by their end: committed, rolled_back, expired, conflict, deadlock."
    )

    static let open = [openTransactions, openTransactionBytes, openTransactionsEnded]
}
