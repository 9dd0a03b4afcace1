/// The flags of `martlet serve` and `martlet doctor`, which form the settings together with the
/// environment and the file.
///
/// Values stay text here, so that an invalid one gets the same message from all three sources.
internal import ArgumentParser
internal import CommandSupport
private import Glibc
internal import Settings

struct ServeOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The folder for the data. It is created if it does not exist. [martlet-data]",
            valueName: "dir"), completion: .directory)
    var dataDir: String?

    @Option(
        help: ArgumentHelp(
            "Encrypt the data with the first key in this file, which has 64 hexadecimal digits "
                + "per line. [no encryption]", valueName: "file"), completion: .file())
    var encryptionKeyFile: String?

    @Flag(help: "Join without a key, although all stores of the cluster are encrypted.")
    var plain = false

    @Option(
        parsing: .singleValue,
        help: ArgumentHelp(
            "The address and port at which the node answers. Repeat the option for several. "
                + "[127.0.0.1:7171]", valueName: "address"))
    var listen: [String] = []

    @Option(
        help: ArgumentHelp(
            "How many threads answer requests. [one fewer than the machine has cores, if the "
                + "memory allows]",
            valueName: "n"))
    var cores: String?

    @Option(
        help: ArgumentHelp(
            "How much memory keeps data that is read often, as in 512MiB. "
                + "[a quarter of the memory]", valueName: "size"))
    var cacheSize: String?

    @Option(
        help: ArgumentHelp(
            "Split a region that needs more disk space. "
                + "[10GiB, less on small disks; in an upgraded cluster, once a split has been "
                + "requested]",
            valueName: "size"))
    var regionSize: String?

    @Option(
        help: ArgumentHelp(
            "The disk space that the store may use, as in 2TiB. Stores get data in proportion to "
                + "it. [the size of the file system]", valueName: "size"))
    var capacity: String?

    @Option(
        help: ArgumentHelp(
            "The copies of each region, if this node creates a cluster. Later, martlet settings "
                + "changes them. [5]", valueName: "n"))
    var replicas: String?

    @Option(
        parsing: .singleValue,
        help: ArgumentHelp(
            "Where the store is, as in zone=b. The copies of a region are spread over zone, rack "
                + "and host. Repeat the option for several.", valueName: "name=value"))
    var label: [String] = []

    @Option(
        help: ArgumentHelp(
            "The certificate for https with its whole chain, in PEM form.", valueName: "file"),
        completion: .file())
    var tlsCert: String?

    @Option(
        help: ArgumentHelp("The private key of the certificate, in PEM form.", valueName: "file"),
        completion: .file())
    var tlsKey: String?

    @Option(
        name: .customLong("peer-ca"),
        help: ArgumentHelp(
            "The authorities that sign the nodes' certificates, in PEM form. The nodes then talk "
                + "to each other over TLS.",
            valueName: "file"), completion: .file())
    var peerCA: String?

    @Flag(help: "Allow other machines to reach the node without TLS.")
    var insecure = false

    @Flag(help: "Allow other machines to read and write all data while the cluster has no tokens.")
    var open = false

    @Flag(help: "Keep the way back to the previous release, and refuse requests that are new.")
    var holdUpgrade = false

    @Option(
        parsing: .singleValue,
        help: ArgumentHelp(
            "A host name by which clients may address the node without TLS. Repeat the option for "
                + "several. [IP addresses, localhost and the host of --advertise]",
            valueName: "host"))
    var allowHost: [String] = []

    @Option(
        parsing: .singleValue,
        help: ArgumentHelp(
            "An origin whose web pages may use the node, such as https://app.example. Repeat the "
                + "option to name several.",
            valueName: "origin"))
    var allowOrigin: [String] = []

    @Option(
        parsing: .singleValue,
        help: ArgumentHelp(
            "A node of the cluster that this new node joins. Repeat the option to name several. "
                + "[none: the node begins a cluster]",
            valueName: "url"))
    var join: [String] = []

    @Option(
        help: ArgumentHelp(
            "A file with the secret of an admin. A new cluster gets it as its first token, and "
                + "--join shows it to a cluster with tokens. [beyond loopback, a new cluster "
                + "writes one to admin.token in its data directory]",
            valueName: "file"), completion: .file())
    var tokenFile: String?

    @Option(
        help: ArgumentHelp(
            "The URL at which other nodes reach this one. [the first address of --listen]",
            valueName: "url"))
    var advertise: String?

    @Option(
        help: ArgumentHelp(
            "text or json. [text on a terminal, else json]", valueName: "format"),
        completion: .list(LogFormat.allCases.map(\.rawValue)))
    var logFormat: String?

    @Option(
        help: ArgumentHelp(
            "The least important messages to log, from trace to critical. [info]",
            valueName: "level"),
        completion: .list(LogThreshold.allCases.map(\.rawValue)))
    var logLevel: String?

    @Option(help: ArgumentHelp("Longer requests go to the slow log. [300ms]", valueName: "time"))
    var slowRequest: String?

    @Option(
        help: ArgumentHelp(
            "Send OpenTelemetry traces to this collector, as in http://127.0.0.1:4318. [none]",
            valueName: "url"))
    var otlpEndpoint: String?

    @Option(
        help: ArgumentHelp(
            "Header fields for the collector, one `Name: value` per line.", valueName: "file"),
        completion: .file())
    var otlpHeaderFile: String?

    @Option(
        name: .customLong("otlp-ca"),
        help: ArgumentHelp(
            "The authorities that sign the collector's certificate, in PEM form.",
            valueName: "file"), completion: .file())
    var otlpCA: String?

    @Option(
        help: ArgumentHelp(
            "The share of the requests without a traceparent that is traced, up to 1. [0]",
            valueName: "ratio"))
    var traceRatio: String?

    @Option(
        help: ArgumentHelp(
            "For tests: faults that occur from the start, as in log.sync=1*sleep(100).",
            valueName: "name=actions"))
    var failpoints: String?

    @Flag(help: "For tests: serve /v1/debug/failpoints, with which every client can cause faults.")
    var enableFailpoints = false

    @OptionGroup var file: FileOption

    private var flags: [SettingName: [String]] {
        var flags: [SettingName: [String]] = [:]
        for name in SettingName.allCases {
            switch name {
            case .dataDir: flags[name] = dataDir.map { [$0] }
            case .encryptionKeyFile: flags[name] = encryptionKeyFile.map { [$0] }
            case .plain: flags[name] = plain ? ["true"] : nil
            case .listen: flags[name] = listen.isEmpty ? nil : listen
            case .cores: flags[name] = cores.map { [$0] }
            case .cacheSize: flags[name] = cacheSize.map { [$0] }
            case .regionSize: flags[name] = regionSize.map { [$0] }
            case .capacity: flags[name] = capacity.map { [$0] }
            case .replicas: flags[name] = replicas.map { [$0] }
            case .label: flags[name] = label.isEmpty ? nil : label
            case .tlsCert: flags[name] = tlsCert.map { [$0] }
            case .tlsKey: flags[name] = tlsKey.map { [$0] }
            case .peerCA: flags[name] = peerCA.map { [$0] }
            case .insecure: flags[name] = insecure ? ["true"] : nil
            case .open: flags[name] = open ? ["true"] : nil
            case .holdUpgrade: flags[name] = holdUpgrade ? ["true"] : nil
            case .allowHost: flags[name] = allowHost.isEmpty ? nil : allowHost
            case .allowOrigin: flags[name] = allowOrigin.isEmpty ? nil : allowOrigin
            case .join: flags[name] = join.isEmpty ? nil : join
            case .tokenFile: flags[name] = tokenFile.map { [$0] }
            case .advertise: flags[name] = advertise.map { [$0] }
            case .logFormat: flags[name] = logFormat.map { [$0] }
            case .logLevel: flags[name] = logLevel.map { [$0] }
            case .slowRequest: flags[name] = slowRequest.map { [$0] }
            case .otlpEndpoint: flags[name] = otlpEndpoint.map { [$0] }
            case .otlpHeaderFile: flags[name] = otlpHeaderFile.map { [$0] }
            case .otlpCA: flags[name] = otlpCA.map { [$0] }
            case .traceRatio: flags[name] = traceRatio.map { [$0] }
            case .failpoints: flags[name] = failpoints.map { [$0] }
            case .enableFailpoints: flags[name] = enableFailpoints ? ["true"] : nil
            }
        }
        return flags
    }

    func layers() throws(SettingsError) -> LayeredSettings {
        try file.layers(under: flags)
    }
}

struct FileOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Read settings from this file, which has `key = value` lines in TOML.",
            valueName: "file"),
        completion: .file(extensions: ["toml"]))
    var config: String?

    func validate() throws {
        if config == "" { throw ValidationError("--config names no file.") }
    }

    func layers(under flags: [SettingName: [String]]) throws(SettingsError) -> LayeredSettings {
        let environment = try nodeEnvironment()
        var file: SettingsFile?
        if let path = config ?? environment["MARTLET_CONFIG"] {
            file = try SettingsFile(path: path, text: try settingsText(path))
        }
        return try LayeredSettings(
            flags: flags, configFlag: config, environment: environment, file: file)
    }
}

/// The variables of this process. A node refuses unknown ones, because it would run for months
/// without the setting that was meant, such as its key.
func nodeEnvironment() throws(SettingsError) -> [String: String] {
    let environment = environmentVariables()
    guard let unknown = UnknownNames.warnings(about: environment).first else { return environment }
    throw .unknownVariable(fact: unknown.fact, advice: unknown.advice ?? "")
}

private func settingsText(_ path: String) throws(SettingsError) -> String {
    switch readFile(path, limit: 1 << 20) {
    case .success(let bytes):
        guard let text = String(validating: bytes, as: UTF8.self) else {
            throw .unreadable(path: path, reason: "it is not UTF-8 text")
        }
        return text
    case .failure(let error):
        throw .unreadable(path: path, reason: error.reason)
    }
}
