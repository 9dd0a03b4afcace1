/// The reasons why a node does not start, each with its message, advice and exit status.
///
/// Each is found before the port opens. `martlet doctor` finds the same ones without a start.
private import Glibc

package enum StartError: Error, Hashable, Sendable {
    case settings(SettingsError)
    /// An address that other machines can reach, without TLS.
    case openWithoutTLS(ListenAddress, command: String)
    /// A start that would leave data or a secret without the protection that it should have.
    case unprotected(code: String, fact: String, advice: String)
    /// A certificate or key that cannot be used, with the message of the TLS layer.
    case certificateUnreadable(fact: String, advice: String)
    /// The collector of traces, or its credentials, cannot be used.
    case tracesInvalid(fact: String, advice: String)
    /// `command` starts the node on a free port instead.
    case portInUse(ListenAddress, PortHolder?, command: String)
    case addressUnavailable(ListenAddress, reason: String, command: String)
    /// A port below the first unprivileged one.
    case portForbidden(ListenAddress, command: String)
    case dataInUse(path: String, ProcessName?, command: String)
    case dataBelongsToOther(path: String, reason: String, command: String)
    case dataNewerFormat(path: String, found: Int, supported: Int)
    case dataNewerFeature(path: String, name: String)
    /// A version of the program that was never released wrote the data.
    case dataOlderFormat(path: String, found: Int, supported: Int, command: String)
    case dataCorrupt(path: String, reason: String, advice: String)
    /// `martlet recover` was started in this directory and has not finished.
    /// `options` are the further ones with which that command opens it.
    case dataRecovering(path: String, options: String)
    /// The key file is invalid, or does not suit the directory.
    case encryption(code: String, fact: String, advice: String)
    case dataUnwritable(path: String, reason: String, command: String)
    /// - at: the nearest existing folder, if `path` does not exist yet.
    case diskFull(path: String, at: String, freeBytes: Int, neededBytes: Int)
    /// The limit of open files is too low for the storage.
    case tooFewDescriptors(limit: Int, needed: Int, advice: String?)
    /// The file system has no inodes left, so no file can be created.
    case noInodes(path: String, at: String, free: Int, needed: Int)
    /// The device or the file system fails.
    case diskFailed(path: String, reason: String, advice: String? = nil)
    /// No node of the cluster accepted this one.
    case joinFailed(url: String, reason: String, command: String, isDenied: Bool = false)
    /// The directory belongs to another cluster than the one to join.
    /// `command` joins that cluster as a new store.
    case wrongCluster(path: String, own: String, url: String, theirs: String, command: String)
    /// One of several stores has TLS, but no authorities to check the certificates of the others.
    /// `command` starts the node with some; nil if the flags of the node are unknown.
    case peersUnprovable(command: String?)
    /// An error that no check expected.
    case unforeseen(String)

    package var code: String {
        switch self {
        case .settings(let error): error.code
        case .openWithoutTLS: "open_without_tls"
        case .certificateUnreadable: "certificate_unreadable"
        case .tracesInvalid: "traces_invalid"
        case .portInUse: "port_in_use"
        case .addressUnavailable: "address_unavailable"
        case .portForbidden: "port_forbidden"
        case .dataInUse: "data_in_use"
        case .dataBelongsToOther: "data_belongs_to_other_node"
        case .dataNewerFormat, .dataNewerFeature: "data_newer_format"
        case .dataOlderFormat: "data_older_format"
        case .dataCorrupt: "data_corrupt"
        case .dataRecovering: "data_recovering"
        case .encryption(let code, _, _), .unprotected(let code, _, _): code
        case .dataUnwritable: "data_unwritable"
        case .diskFull: "disk_full"
        case .noInodes: "no_inodes"
        case .tooFewDescriptors: "too_few_file_descriptors"
        case .diskFailed: "disk_failed"
        case .joinFailed: "join_failed"
        case .wrongCluster: "wrong_cluster"
        case .peersUnprovable: "peer_ca_missing"
        case .unforeseen: "internal"
        }
    }

    package var exitStatus: ExitStatus {
        switch self {
        case .settings(let error): error.exitStatus
        case .tracesInvalid, .unprotected: .configuration
        case .openWithoutTLS, .tooFewDescriptors, .dataNewerFormat, .dataNewerFeature,
            .dataOlderFormat, .dataRecovering, .encryption:
            .configuration
        case .certificateUnreadable, .portForbidden, .dataUnwritable: .notAllowed
        case .joinFailed(_, _, _, isDenied: true): .notAllowed
        case .portInUse, .addressUnavailable, .joinFailed: .unreachable
        case .wrongCluster, .peersUnprovable: .configuration
        case .dataInUse: .tryAgain
        case .dataBelongsToOther, .dataCorrupt: .dataWrong
        case .diskFull, .noInodes, .diskFailed: .disk
        case .unforeseen: .fault
        }
    }

    package var fact: String {
        switch self {
        case .settings(let error): error.fact
        case .openWithoutTLS(let address, _):
            "--listen \(address) would offer all data to the network without TLS"
        case .certificateUnreadable(let fact, _), .encryption(_, let fact, _): fact
        case .tracesInvalid(let fact, _), .unprotected(_, let fact, _): fact
        case .portInUse(let address, let holder?, _):
            "cannot listen on \(address), it is held by \(holder)"
        case .portInUse(let address, nil, _):
            "cannot listen on \(address), it is held by a process of another user"
        case .addressUnavailable(let address, let reason, _):
            "cannot listen on \(address): \(reason)"
        case .portForbidden(let address, _):
            "cannot listen on \(address): ports below 1024 need CAP_NET_BIND_SERVICE"
        case .dataInUse(let path, let holder?, _): "\(path) is open in \(holder)"
        case .dataInUse(let path, nil, _): "\(path) is open in another process"
        case .dataBelongsToOther(let path, let reason, _): "\(path) \(reason)"
        case .dataNewerFormat(let path, let found, let supported):
            "\(path) has format \(found); this binary knows formats up to \(supported)"
        case .dataNewerFeature(let path, let name):
            "\(path) has the feature \"\(name)\", which this binary does not know"
        case .dataOlderFormat(let path, let found, let supported, _):
            "\(path) has format \(found), from before the first release; "
                + "this binary reads format \(supported) and later"
        case .dataCorrupt(let path, let reason, _): "\(path): \(reason)"
        case .dataRecovering(let path, _):
            "\(path): a recovery was started in this directory and has not finished"
        case .dataUnwritable(let path, let reason, _): "\(path): \(reason)"
        case .diskFull(let path, _, let free, let needed):
            "\(path) has \(ByteSize(bytes: free)) left, "
                + "a start needs \(ByteSize(bytes: needed))"
        case .tooFewDescriptors(let limit, let needed, _):
            "the limit of open files is \(limit), a node needs \(needed)"
        case .noInodes(let path, _, let free, let needed):
            "the file system of \(path) has \(free) inodes left, a start needs \(needed)"
        case .diskFailed(let path, let reason, _): "\(path): \(reason)"
        case .joinFailed(let url, let reason, _, _): "\(url): \(reason)"
        case .wrongCluster(let path, let own, let url, let theirs, _):
            "\(url) is cluster \(theirs); \(path) belongs to \(own)"
        case .peersUnprovable:
            "this cluster has several stores and uses TLS, but peer_ca is not set"
        case .unforeseen(let what): what
        }
    }

    package var advice: String? {
        switch self {
        case .settings(let error): error.advice
        case .certificateUnreadable(_, let advice), .dataCorrupt(_, _, let advice): advice
        case .encryption(_, _, let advice), .unprotected(_, _, let advice): advice
        case .tooFewDescriptors(_, _, let advice): advice
        case .tracesInvalid(_, let advice): advice
        case .openWithoutTLS(_, let command), .portInUse(_, _, let command),
            .addressUnavailable(_, _, let command), .portForbidden(_, let command),
            .dataBelongsToOther(_, _, let command), .dataUnwritable(_, _, let command),
            .dataOlderFormat(_, _, _, let command), .joinFailed(_, _, let command, _):
            command
        case .wrongCluster(_, _, _, _, let command):
            "\(command)   # joins it as a new store; or correct --join"
        case .diskFailed(_, _, let advice?): advice
        case .diskFailed: geteuid() == 0 ? "dmesg | tail" : "sudo dmesg | tail"
        case .peersUnprovable(let command):
            command.map { "\($0)   # ca.crt: the authority that signs the stores' certificates" }
        case .dataInUse(_, let holder?, let command):
            "kill -TERM \(holder.pid)   # then repeat the command; for another node: "
                + command
        case .dataInUse(_, nil, let command): command
        case .dataNewerFormat, .dataNewerFeature:
            "martlet version   # a newer program wrote the data; install that version"
        case .dataRecovering(let path, let options):
            "martlet recover --data-dir \(shellQuoted(path))\(options)   # prints the next step"
        case .diskFull(_, let folder, _, _):
            "df -h \(shellQuoted(folder))   # make room there, then start again"
        case .noInodes(_, let folder, _, _):
            "df -i \(shellQuoted(folder))   # remove files there, then start again"
        case .unforeseen: "martlet doctor   # with the same flags"
        }
    }

    package var diagnosis: Diagnosis {
        Diagnosis(.error, code, fact, advice: advice)
    }
}

/// A process, for messages.
package struct ProcessName: Hashable, Sendable, CustomStringConvertible {
    package var pid: Int
    /// The program and perhaps its first argument: `redis-server`, `martlet serve`.
    package var program: String?

    package init(pid: Int, program: String?) {
        self.pid = pid
        self.program = program
    }

    package var description: String {
        program.map { "pid \(pid) (\($0))" } ?? "pid \(pid)"
    }
}

package typealias PortHolder = ProcessName
