/// The metric of encryption at rest.
extension Metric {
    package static let storeEncrypted = Metric(
        "martlet_store_encrypted", .gauge, help: "1 if the files of the store are encrypted.")
}
