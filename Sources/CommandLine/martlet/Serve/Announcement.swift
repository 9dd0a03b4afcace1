/// Announces that a node is ready: with a banner on a terminal, otherwise with one log line.
internal import Base
internal import Glibc
internal import HTTP
internal import NIOCore
internal import RocksStorage
internal import Runtime
internal import Settings
internal import Terminal

struct Announcement {
    let started: NodeStart.Started
    let checks: StartChecks
    let took: Duration

    private var settings: ServeSettings { checks.settings }
    private var identity: StoreIdentity { started.node.identity }

    /// The listen addresses with the ports that were actually bound.
    private var addresses: [ListenAddress] {
        zip(settings.listen, started.node.addresses).map { wanted, bound in
            wanted.with(port: UInt16(clamping: bound.port ?? Int(wanted.port)))
        }
    }

    private var urls: [String] {
        let scheme = settings.tls == nil ? "http" : "https"
        return addresses.map { "\(scheme)://\(host(of: $0)):\($0.port)" }
    }

    /// Returns a host that a client can connect to: the address, or `localhost` if the certificate
    /// is only valid for that name. Other names are not resolved, because DNS must not delay a
    /// start.
    private func host(of address: ListenAddress) -> String {
        // A container can listen on `::` without having `::1`.
        let isIPv6 = address.isIPv6 && ListenAddress("[::1]:0").flatMap(checks.bindingError) == nil
        let loopback = isIPv6 ? "[::1]" : "127.0.0.1"
        let literal = address.isWildcard ? loopback : address.urlHost
        guard literal == loopback, let names = started.certificate?.names,
            !names.contains(literal), names.contains("localhost")
        else { return literal }
        return "localhost"
    }

    /// The file with the secret that the cluster's first start has drawn, while it is there.
    private var adminTokenFile: String? {
        let path = checks.adminTokenPath
        return started.node.needsTokens && access(path, F_OK) == 0 ? path : nil
    }

    private var exposure: String {
        let isOpen = addresses.contains { !$0.isLoopback }
        let need = started.node.needsTokens ? "requests need a token" : "no password is needed"
        guard isOpen else { return "Only this machine can reach it, and \(need)." }
        return settings.tls == nil
            ? "The network can reach it in clear, and \(need)."
            : "The network can reach it over TLS, and \(need)."
    }

    /// For `systemctl status`.
    var status: String { "ready on \(urls.joined(separator: ", "))" }

    var banner: Banner {
        let state =
            started.bytesFound.map { "found, \(ByteSize(bytes: Int(clamping: $0)))" }
            ?? "new (created now)"
        let id = identity.cluster
        var banner = Banner(
            program: "Martlet \(Build.version) (Swift \(Build.swift), \(Build.platform))",
            cluster: "\"\(identity.clusterName)\" \(id.prefix(4))…\(id.suffix(2))",
            data: started.directory, dataState: state,
            memoryBound: ByteSize(bytes: started.node.storeMemoryBound).description, urls: urls,
            certificate: settings.tls.map { shellQuoted($0.certificate) }, readyAfter: took,
            exposure: exposure)
        if started.node.needsTokens {
            banner.tokenFile = (adminTokenFile ?? settings.tokenFile).map(shellQuoted)
        }
        return banner
    }

    var record: LogRecord {
        var record = LogRecord(
            time: .current, level: "notice", message: "ready to serve",
            fields: [
                "event": .text("ready"),
                "address": .text(addresses.map(\.description).joined(separator: ",")),
                "base": .text(urls.joined(separator: ",")),
                "cluster": .text(identity.cluster), "cluster_name": .text(identity.clusterName),
                "store": .number(Int(clamping: identity.store)),
                "data_dir": .text(started.directory),
                "data_new": .boolean(started.bytesFound == nil),
                "data_bytes": .number(Int(clamping: started.bytesFound ?? 0)),
                "memory_bound_bytes": .number(started.node.storeMemoryBound),
                "tls": .boolean(settings.tls != nil), "version": .text(Build.version),
                "tokens": .boolean(started.node.needsTokens),
                "pid": .number(Int(getpid())), "took_ms": .number(Int(took.wholeMilliseconds)),
            ])
        if let adminTokenFile { record.fields["admin_token_file"] = .text(adminTokenFile) }
        if let names = started.certificate?.names {
            record.fields["certificate_names"] = .text(names.joined(separator: ","))
        }
        return record
    }
}
