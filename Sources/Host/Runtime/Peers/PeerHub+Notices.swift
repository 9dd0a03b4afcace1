/// Informs the operator about other stores that this one refuses.
internal import Base
internal import HTTP
internal import Logging
internal import Node
internal import Peers
internal import Replication

extension PeerHub {
    /// Counts the refusal and logs it.
    func note(refusal fault: PeerFault, of store: StoreID? = nil, at address: String? = nil) {
        counters.refused[fault.label, default: 0] += 1
        let now = Clocks.monotonic()
        guard let unsaid = notices.add(fault, of: store, at: address, at: now) else { return }
        var metadata: Logger.Metadata = [
            "event": "peer_refused", "reason": "\(fault.label)",
            "store": "\((store ?? fault.store).map { "\($0)" } ?? "unknown")",
        ]
        if let address { metadata["from"] = "\(address)" }
        if unsaid > 0 { metadata["unsaid"] = "\(unsaid)" }
        logger.warning("\(fault.sentence)", metadata: metadata)
    }

    /// A store of another cluster expects one of its own stores at this address.
    func isClaimed(by hello: PeerHello) {
        let (store, caller) = (hello.addressee, hello.address.isEmpty ? "URL" : hello.address)
        let fact =
            "Cluster \(hello.cluster) expects its store \(store) at this address, but this node "
            + "has created an empty cluster"
        if outside == nil {
            logger.error(
                "\(fact); it refuses requests",
                metadata: [
                    "event": "address_claimed", "store": "\(store)", "caller": "\(caller)",
                    "try": """
                    stop this node and start it with the directory of store \(store), or with \
                    an empty one and --join \(caller)
                    """,
                ])
        }
        isOutside(
            OutsideClaim(
                reason: fact + ". It refuses requests. Stop it and start it with the directory of "
                    + "store \(store), or join again (--join \(caller)) with an empty one. If "
                    + "store \(store) is permanently lost: martlet stores --remove \(store) --url "
                    + "\(caller)",
                refusesKeys: true))
    }

    func note(_ split: RegionSplit) {
        let isFirst = split.parent.route.epoch == RegionRoute.first.epoch + 1
        let effect = isFirst ? "; versions without regions cannot run in this cluster any more" : ""
        logger.notice(
            "a region was split\(effect)",
            metadata: [
                "event": "region_split", "region": "\(split.parent.route.region)",
                "new_region": "\(split.child.route.region)",
            ])
    }
}
