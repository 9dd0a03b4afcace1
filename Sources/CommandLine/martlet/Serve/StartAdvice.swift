/// The commands that start errors suggest. Each must work in the situation that prints it.
///
/// History: the advice for an unwritable folder once named another unwritable folder. The advice
/// for a damaged store once created an empty cluster at its address, and clients wrote there.
internal import Base
internal import CommandSupport
internal import Glibc
internal import RocksStorage
internal import Settings

extension StartChecks {
    // MARK: Another node

    /// Starts a node beside the one that has the folder or whose folder cannot be used: with a
    /// folder that can be made, on ports that are free.
    /// - Parameter orElse: where no folder can be made.
    func anotherNode(orElse alternative: String? = nil) -> String {
        guard let folder = newFolder("martlet-data-2") else {
            return alternative ?? "martlet serve --data-dir DIR   # that \(userName()) can write"
        }
        var changes: [SettingName: [String]] = [.dataDir: [folder]]
        let taken = settings.listen.filter { bindingError($0) == EADDRINUSE }
        if !taken.isEmpty {
            changes.merge(listening(replacing: taken, by: freeNeighbour)) { $1 }
        }
        return layers.command(changing: changes)
    }

    /// Returns a command that makes an existing folder writable. The folder may contain this node's
    /// data, so another folder is not suggested.
    func regainFolder(_ path: String) -> String {
        if let advice = sandboxAdvice(for: path) { return advice }
        let shown = shellQuoted(path)
        guard access(path, W_OK) != 0, errno == EROFS else {
            return "sudo chown -R \(shellQuoted(userName())) \(shown) && sudo chmod -R u+rwX "
                + "\(shown)   # or, if another user needs it, run martlet with sudo"
        }
        return "findmnt -T \(shown)   # mount it writable again; a failing disk becomes read-only"
    }

    // MARK: Addresses

    /// The flags by which a client command reaches another node of the cluster.
    func reaching(_ url: String) -> String {
        let authorities = settings.tls?.peerAuthorities.map { " --tls-ca \(shellQuoted($0))" }
        return "--url \(shellQuoted(url))" + (authorities ?? "")
    }

    /// Returns the flags that replace some listen addresses, and the advertised URL with them.
    func listening(
        replacing old: [ListenAddress], by next: (ListenAddress) -> ListenAddress
    ) -> [SettingName: [String]] {
        let listen = settings.listen.map { old.contains($0) ? next($0) : $0 }
        var changes: [SettingName: [String]] = [.listen: listen.map(\.description)]
        for (before, after) in zip(settings.listen, listen) where before != after {
            guard let url = settings.advertise, url.hasSuffix("://\(before)") else { continue }
            changes[.advertise] = [url.dropLast("\(before)".count) + "\(after)"]
        }
        return changes
    }

    /// Where this node can listen instead of an address that the machine does not have. Other
    /// stores reach a member of a cluster by the machine's present address, and not by loopback.
    func presentAddress(for address: ListenAddress) -> ListenAddress {
        let others = DataDirectory.others(in: settings.dataDirectory).addresses
        let isMember = !others.isEmpty || !settings.join.isEmpty
        let loopback = ListenAddress("127.0.0.1:\(address.port)")
        let candidates = (isMember ? machineAddresses(port: address.port) : []) + [loopback]
        let found = candidates.compactMap(\.self).first { bindingError($0) != EADDRNOTAVAIL }
        guard let found else { return address }
        return bindingError(found) == nil ? found : freeNeighbour(of: found)
    }

    // MARK: Starting with an empty directory

    private static let joinsAdvised = 3

    /// Moves the data away and, where others are known, joins them.
    /// - Parameters:
    ///   - state: the suffix for the name of the moved directory.
    ///   - known: the addresses of other stores, if the directory may have lost them.
    func emptyRestart(leaving state: String, among known: [String]? = nil) -> (
        command: String, isAlone: Bool
    ) {
        let directory = settings.dataDirectory
        let own = Set(
            settings.listen.flatMap { ["http://\($0)", "https://\($0)"] }
                + [settings.advertise].compactMap(\.self))
        // A single address could be that of a store which is down too.
        var join: [String] = []
        for url in settings.join + (known ?? DataDirectory.others(in: directory).addresses)
        where !own.contains(url) && !join.contains(url) && join.count < Self.joinsAdvised {
            join.append(url)
        }
        let changes = join.isEmpty ? [:] : [SettingName.join: join]
        guard access(directory, F_OK) == 0 else {
            return (layers.command(changing: changes), join.isEmpty)
        }
        guard canBeMoved(directory) else {
            // A container's volume cannot be moved, so the node gets a new folder inside it.
            let folder = unusedName("\(directory)/anew")
            let command = layers.command(changing: changes.merging([.dataDir: [folder]]) { $1 })
            return (command, join.isEmpty)
        }
        let target = unusedName("\(directory).\(state)")
        let moving = "mv \(shellQuoted(directory)) \(shellQuoted(target))"
        return join.isEmpty
            ? (moving, true) : ("\(moving) && \(layers.command(changing: changes))", false)
    }

    /// False for a mount point, and if the parent directory is not writable.
    private func canBeMoved(_ path: String) -> Bool {
        guard let path = resolvedPath(path) else { return true }
        let parent = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]) + "/"
        var (own, above) = (stat(), stat())
        guard stat(path, &own) == 0, stat(parent, &above) == 0 else { return true }
        return own.st_dev == above.st_dev && access(parent, W_OK | X_OK) == 0
    }
}

/// Returns an unused path in the current or else the home directory; nil if neither is writable.
func newFolder(_ name: String) -> String? {
    let home = environmentVariables()["HOME"].map { $0 + "/" }
    for parent in ["", home].compactMap(\.self) {
        let folder = parent.isEmpty ? "." : parent
        guard access(folder, W_OK | X_OK) == 0, !isWithoutBlocks(folder) else { continue }
        return unusedName(parent + name)
    }
    return nil
}

/// Returns `path` if it does not exist, and otherwise appends the first unused number.
func unusedName(_ path: String) -> String {
    guard access(path, F_OK) == 0 else { return path }
    let digits = path.reversed().prefix { $0.isNumber }.count
    let stem = digits > 0 ? String(path.dropLast(digits)) : path + "-"
    let first = (digits > 0 ? Int(path.suffix(digits)) ?? 1 : 1) + 1
    return (first..<first + 1_000).lazy.map { "\(stem)\($0)" }.first { access($0, F_OK) != 0 }
        ?? path
}

/// The IPv4 addresses by which other machines may reach this one.
private func machineAddresses(port: UInt16) -> [ListenAddress?] {
    var first: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&first) == 0 else { return [] }
    defer { freeifaddrs(first) }
    var found: [ListenAddress] = []
    var next = first
    while let entry = next?.pointee {
        next = entry.ifa_next
        guard let address = entry.ifa_addr, address.pointee.sa_family == sa_family_t(AF_INET)
        else { continue }
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        let size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let length = socklen_t(text.count)
        guard getnameinfo(address, size, &text, length, nil, 0, NI_NUMERICHOST) == 0 else {
            continue
        }
        let host = String(decoding: text.prefix { $0 != 0 }.map { UInt8($0) }, as: UTF8.self)
        if let address = ListenAddress("\(host):\(port)"), !address.isLoopback {
            found.append(address)
        }
    }
    return found
}
