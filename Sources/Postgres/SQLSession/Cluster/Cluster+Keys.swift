/// Reads and writes beside the transaction of the session, for leases and for unused keys.
internal import Base
internal import JSONBytes

extension Cluster {
    func newest(_ keys: [Key]) throws(SQLError) -> [StoredRow?] {
        try SQLTransaction(cluster: self, isolation: .readCommitted).newest(keys, of: nil)
    }

    /// Gives keys one value, or deletes them. The request may take effect twice, or late.
    /// - Returns: whether the comparisons were true for the copy that was answered.
    @discardableResult
    func write(
        _ value: Bytes?, to keys: [Key], seconds: Int? = nil, if comparisons: [Comparison] = []
    ) throws(SQLError) -> Bool {
        try version(writing: value, to: keys, seconds: seconds, if: comparisons) != nil
    }

    /// The same, with the version of the write, or nil if a comparison was false.
    func version(
        writing value: Bytes?, to keys: [Key], seconds: Int? = nil, if comparisons: [Comparison]
    ) throws(SQLError) -> UInt64? {
        let call = HTTPCall.post("/v1/txn") { json in
            json.objects("compare", comparisons) { $0.write(to: &$1) }
            json.objects("then", keys) { key, json in
                json.member("op", value == nil ? "delete" : "put")
                json.key(key)
                if let value { json.twin("value", "value_base64", value) }
                if let seconds { json.member("ttl_seconds", seconds) }
            }
        }
        let response = try CommitResponse(send(call), comparisons: comparisons.count, reads: 0)
        return response.failure == nil ? response.version : nil
    }

    /// Deletes a prefix in batches. Returns false as soon as the condition does not hold.
    func delete(prefix: Key, while condition: Comparison) throws(SQLError) -> Bool {
        var rest = KeyRange(prefix: prefix)
        while true {
            let reader = SQLTransaction(cluster: self, isolation: .readCommitted)
            var scan = RangeScan(
                rest, under: prefix, of: nil, in: reader, view: reader.view(),
                firstPage: Limits.sqlKeysPerBatch)
            guard let page = try scan.nextPage(), let last = page.last else { return true }
            guard try write(nil, to: page.map(\.key), if: [condition]) else { return false }
            rest.start = last.key.nextStorable
        }
    }
}

extension Comparison {
    /// True while a key is as it was read.
    init(_ key: Key, isStill row: StoredRow?) {
        self.init(key: key, expectation: row?.version.map(KeyDemand.version) ?? .absent)
    }
}
