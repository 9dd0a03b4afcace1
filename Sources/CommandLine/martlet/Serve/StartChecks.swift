/// Checks whether a node can start with its settings on this machine. `martlet serve` runs the
/// checks before it opens its port, and `martlet doctor` prints them.
///
/// The checks create no file and listen on no port.
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTP
private import NIOCore
internal import RocksStorage
internal import Runtime
internal import Settings
internal import Terminal

struct StartChecks {
    enum Subject: String, CaseIterable {
        case exposure, certificate, data, disk, descriptors, memory, addresses
    }

    enum Assessment {
        case fine(String)
        case warning(Diagnosis)
        case failed(StartError)
    }

    let layers: LayeredSettings
    let settings: ServeSettings
    let knownKeys = KnownKeys()

    /// A certificate that ends within two weeks should have been renewed by now.
    static let renewalSeconds: UInt64 = 14 * 86_400

    func verdict(on subject: Subject) -> Assessment {
        do throws(StartError) {
            return switch subject {
            case .exposure: try exposure()
            case .certificate: try certificate()
            case .data: try data()
            case .disk: try disk()
            case .descriptors: try descriptors()
            case .memory: try memory()
            case .addresses: try addresses()
            }
        } catch {
            return .failed(error)
        }
    }

    // MARK: Checks

    private func exposure() throws(StartError) -> Assessment {
        guard let open = settings.listen.first(where: { !$0.isLoopback }) else {
            return .fine("only this machine can reach the node")
        }
        if settings.tls != nil { return .fine("\(open) is open to the network, over TLS") }
        guard settings.insecure else {
            throw .openWithoutTLS(
                open,
                command: layers.command(changing: .insecure, to: ["true"])
                    + "   # if the network is yours; else --tls-cert FILE --tls-key FILE")
        }
        return .fine("\(open) is open to the network without TLS (--insecure)")
    }

    private func certificate() throws(StartError) -> Assessment {
        guard let tls = settings.tls, let identity = try certificateIdentity() else {
            return .fine("no TLS")
        }
        let names = identity.names.joined(separator: ", ")
        let end = String(decoding: identity.notAfter.rfc3339.prefix(10), as: UTF8.self)
        let fact = "\(tls.certificate) is for \(names.isEmpty ? "no name" : names), until \(end)"
        try SecretAccess.refuseExposed(tls.key)
        try refuseUnreachable(tls, names)
        guard identity.notAfter > WallTime.current.adding(seconds: StartChecks.renewalSeconds)
        else {
            return .warning(
                Diagnosis(
                    .warning, "certificate_expires", fact,
                    advice: "openssl x509 -in \(shellQuoted(tls.certificate)) -noout -dates"))
        }
        return .fine(fact)
    }

    /// Returns the names and the validity of the certificate; nil without TLS.
    func certificateIdentity() throws(StartError) -> TLSIdentity? {
        try settings.tls.map { tls throws(StartError) in try acceptor(tls) }?.identity
    }

    func acceptor(_ tls: ServeSettings.TLSFiles) throws(StartError) -> TLSAcceptor {
        do throws(TLSFileError) {
            return try TLSAcceptor(tls.paths, now: .current)
        } catch {
            throw StartError(error)
        }
    }

    /// Refuses a certificate that is not valid for the advertised host, which other stores verify.
    private func refuseUnreachable(
        _ tls: ServeSettings.TLSFiles, _ names: String
    ) throws(StartError) {
        guard tls.peerAuthorities != nil, let host = hostForStores,
            try !acceptor(tls).serverContext.isFor(host)
        else { return }
        throw .certificateUnreadable(
            fact: "\(tls.certificate) is not for \(host), by which other stores would call this "
                + "one (it is for: \(names.isEmpty ? "no name" : names))",
            advice: "openssl x509 -in \(shellQuoted(tls.certificate)) -noout -ext subjectAltName"
                + "   # have \(host) put into it, or --advertise an address that is")
    }

    /// The advertised host; nil for a wildcard address.
    private var hostForStores: String? {
        guard let url = settings.advertise else {
            let address = settings.listen[0]
            return address.isWildcard ? nil : address.host
        }
        do throws(ClientError) {
            return try Origin.parse(url).origin.host
        } catch {
            // An invalid host is reported by the store that connects to it.
            return nil
        }
    }

    private func data() throws(StartError) -> Assessment {
        let path = settings.dataDirectory
        let keys = try masterKeys()
        var status = stat()
        guard stat(path, &status) == 0 else {
            guard errno == ENOENT else { throw unwritable(SystemError.last.reason) }
            let parent = existingAncestor
            guard access(parent, W_OK | X_OK) == 0 else {
                throw unwritable("\(parent): \(SystemError.last.reason)")
            }
            let begins = settings.join.isEmpty ? ", and a new cluster begins there" : ""
            return .fine("\(path) will be created\(begins)")
        }
        guard status.st_mode & S_IFMT == S_IFDIR else { throw unwritable("it is no directory") }
        guard access(path, R_OK | W_OK | X_OK) == 0 else {
            let reason = SystemError.last.reason
            throw .dataUnwritable(path: path, reason: reason, command: regainFolder(path))
        }
        let shown = resolvedPath(path) ?? path
        do throws(DataDirectoryError) {
            switch try DataDirectory.inspect(path) {
            case .empty: return .fine("\(shown) is empty")
            case .store(let identity):
                try DataDirectory.check(keys, for: identity, in: path)
                let state = keys == nil ? "" : ", and encrypted"
                return .fine("\(shown) is of cluster \"\(identity.clusterName)\"\(state)")
            }
        } catch {
            throw startError(error)
        }
    }

    private func unwritable(_ reason: String) -> StartError {
        .dataUnwritable(
            path: settings.dataDirectory, reason: reason,
            command: sandboxAdvice(for: settings.dataDirectory)
                ?? anotherNode(
                    orElse: "sudo install -d -o \(shellQuoted(userName())) "
                        + shellQuoted(settings.dataDirectory)))
    }

    private func disk() throws(StartError) -> Assessment {
        let path = existingAncestor
        switch freeSpace(path) {
        case .failure(let error): throw unwritable(error.reason)
        case .success(let free):
            // A pseudo file system such as /proc has no free space, but is not full.
            guard !isWithoutBlocks(path) else {
                throw unwritable("\(path) is on a file system that holds no files")
            }
            if let error = shortage(free.bytes, free.files) { throw error }
            return .fine("\(ByteSize(bytes: free.bytes)) free")
        }
    }

    /// Returns nil if there are enough bytes and inodes, including the directory's reserve.
    func shortage(_ bytes: Int, _ files: Int?) -> StartError? {
        let held = DiskReserve.held(in: settings.dataDirectory)
        let filesNeeded = Int(DataDirectory.filesToStart)
        if let files, files + Int(held.files) < filesNeeded {
            return .noInodes(
                path: settings.dataDirectory, at: existingAncestor, free: files, needed: filesNeeded
            )
        }
        let bytesNeeded = Int(DataDirectory.bytesToStart)
        guard bytes + Int(held.bytes) < bytesNeeded else { return nil }
        return .diskFull(
            path: settings.dataDirectory, at: existingAncestor, freeBytes: bytes,
            neededBytes: bytesNeeded)
    }

    private func descriptors() throws(StartError) -> Assessment {
        let budget = DescriptorBudget.raised(cores: settings.cores)
        guard budget.limit >= DescriptorBudget.least else {
            throw .tooFewDescriptors(
                limit: budget.limit, needed: DescriptorBudget.least, advice: budget.advice)
        }
        guard let advice = budget.advice else { return .fine(budget.fact) }
        return .warning(
            Diagnosis(.warning, "few_file_descriptors", budget.fact, advice: advice))
    }

    /// Runs after `descriptors`, whose limit determines how many tables may be open.
    private func memory() throws(StartError) -> Assessment {
        switch capacityBytes(existingAncestor) {
        case .failure(let error): throw unwritable(error.reason)
        case .success(let capacity):
            let bound = RunningNode.storeMemoryBound(
                cacheBytes: settings.cacheBytes, diskBytes: UInt64(capacity))
            let total = MachineResources.measured().memoryBytes
            let fact = "the store stays below \(ByteSize(bytes: bound))"
            if let shortage = memoryShortage(total) { return .warning(shortage) }
            guard bound <= total else {
                return .warning(
                    Diagnosis(
                        .warning, "memory_exceeded",
                        "\(fact), and there are \(ByteSize(bytes: total))",
                        advice: layers.command(
                            changing: .cacheSize, to: ["\(max(1, total >> 22))MiB"])))
            }
            return .fine(
                "\(fact) of the \(ByteSize(bytes: total)) there are; --cache-size changes it")
        }
    }

    private func memoryShortage(_ total: Int) -> Diagnosis? {
        let loops = DescriptorBudget.raised(cores: settings.cores).loops
        let needed = MachineResources.memoryBytesNeeded(eventLoops: loops)
        guard total < needed else { return nil }
        let fewer = MachineResources.measured().eventLoops
        let more = "MemoryMax=\(needed >> 20)M in the unit, or docker run --memory \(needed >> 20)m"
        return Diagnosis(
            .warning, "memory_too_small",
            "a node with \(counted(loops, "event loop", "event loops")) needs "
                + "\(ByteSize(bytes: needed)) of memory under load, and there are "
                + "\(ByteSize(bytes: total))",
            advice: total >= MachineResources.memoryBytesNeeded(eventLoops: fewer)
                ? layers.command(changing: .cores, to: ["\(fewer)"]) : more)
    }

    private func addresses() throws(StartError) -> Assessment {
        for address in settings.listen {
            if let number = bindingError(address) { throw startError(binding: address, number) }
        }
        let texts = settings.listen.map(\.description)
        return .fine(texts.joined(separator: ", ") + (texts.count == 1 ? " is" : " are") + " free")
    }

    // MARK: Addresses

    /// Explains a failed bind, during the checks or later.
    func startError(binding address: ListenAddress, _ number: Int32) -> StartError {
        func command(_ next: (ListenAddress) -> ListenAddress) -> String {
            layers.command(changing: listening(replacing: [address], by: next))
        }
        switch number {
        case EADDRINUSE:
            return .portInUse(
                address, ProcessTable.holder(of: address), command: command(freeNeighbour))
        case EADDRNOTAVAIL:
            return .addressUnavailable(
                address, reason: "this machine does not have that address",
                command: command(presentAddress))
        case EACCES, EPERM:
            return .portForbidden(
                address, command: command { freeNeighbour(of: $0.with(port: 7170)) })
        default:
            return .addressUnavailable(
                address, reason: SystemError(number: number).reason,
                command: command(presentAddress))
        }
    }

    /// The next port above that can be bound; any port if the next hundred are taken.
    func freeNeighbour(of address: ListenAddress) -> ListenAddress {
        for step in 1...100 {
            guard let port = UInt16(exactly: Int(address.port) + step) else { break }
            let candidate = address.with(port: port)
            if bindingError(candidate) == nil { return candidate }
        }
        return address.with(port: 0)
    }

    // MARK: Files

    var existingAncestor: String { nearestExisting(settings.dataDirectory) }
}

extension StartChecks {
    /// Binds the address without listening, and releases it. Returns errno, or nil on success.
    func bindingError(_ address: ListenAddress) -> Int32? {
        let family = address.isIPv6 ? AF_INET6 : AF_INET
        let descriptor = socket(
            family, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return errno }
        defer { close(descriptor) }
        // The listener sets this too. Otherwise connections in TIME_WAIT would block the port.
        var yes: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
        let host = ByteBuffer(bytes: address.bytes)
        do {
            return try SocketAddress(packedIPAddress: host, port: Int(address.port))
                .withSockAddr { bind(descriptor, $0, socklen_t($1)) == 0 ? nil : errno }
        } catch {
            return EAFNOSUPPORT
        }
    }
}

extension StartError {
    init(_ error: TLSFileError) {
        self = .certificateUnreadable(fact: error.description, advice: error.advice)
    }
}
