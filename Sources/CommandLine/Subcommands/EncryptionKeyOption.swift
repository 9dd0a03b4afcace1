/// The file of master keys for commands that open a data directory, and the errors about it. No
/// message contains a key, and none advises to give up the directory.
internal import ArgumentParser
internal import BackupFiles
internal import Base
internal import CommandSupport
package import RocksStorage
package import Sealing
package import Settings

package struct EncryptionKeyOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The file with the master keys of an encrypted store. [MARTLET_ENCRYPTION_KEY_FILE]",
            valueName: "file"), completion: .file())
    var encryptionKeyFile: String?

    package init() {}

    package var path: String? {
        encryptionKeyFile ?? environmentVariables()[SettingName.encryptionKeyFile.variable]
    }

    /// The option as a suggested command repeats it. The variable needs no repetition.
    package var words: String { Self.words(for: encryptionKeyFile) }

    package static func words(for path: String?) -> String {
        path.map { " \(SettingName.encryptionKeyFile.flag) \(shellQuoted($0))" } ?? ""
    }

    /// Returns nil without a file. Call it once, because the file may be a pipe.
    package func read(for dataDirectory: String) throws -> KeyRing? {
        do throws(StartError) {
            return try Self.read(path, for: dataDirectory)
        } catch {
            throw CommandFailure(error, format: .text)
        }
    }

    package static func read(
        _ path: String?, for dataDirectory: String
    ) throws(StartError) -> KeyRing? {
        guard let path else { return nil }
        func invalid(_ reason: String, _ advice: String) -> StartError {
            .encryption(
                code: "encryption_key_invalid", fact: "\(describeKeyFile(path)) \(reason)",
                advice: "\(SettingName.encryptionKeyFile.flag) FILE   # \(advice)")
        }
        if let file = resolvedPath(path), let folder = resolvedPath(dataDirectory),
            file.hasPrefix(folder + "/")
        {
            throw invalid(
                "is inside the data directory, so every copy of the data would have its key",
                "after moving it to another disk")
        }
        // History: (1) a new key is only in the page cache, (2) the store is encrypted under it,
        // (3) a power failure leaves an empty key file.
        do throws(SystemError) { try syncFile(path) } catch {
            throw .diskFailed(
                path: describeKeyFile(path), reason: "it cannot be synced: \(error.reason)")
        }
        do throws(KeyFileError) {
            return try KeyRing(file: path)
        } catch {
            throw invalid(error.reason, "with one key per line, as from: openssl rand -hex 32")
        }
    }
}

extension StartError {
    package init(_ mismatch: KeyMismatch, in path: String, keyFile: String?) {
        let flag = SettingName.encryptionKeyFile.flag
        let store = "--data-dir \(shellQuoted(path)) \(flag) \(shellQuoted(keyFile ?? "FILE"))"
        let fact: String
        let advice: String
        switch mismatch {
        case .missing(let id):
            fact = "\(path) is encrypted, and needs the key with the id \(id.hex)"
            advice = "\(flag) FILE   # the file with that key"
        case .wrong(let id):
            fact = "\(path) needs the key with the id \(id.hex), which is not in the key file"
            advice = "\(flag) FILE   # with that key in any line; a rotation needs the old key too"
        case .notEncrypted:
            fact = "a key file is given, but \(path) is not encrypted"
            advice = "martlet encrypt \(store)   # or leave out the key file"
        case .converting(let toEncrypted):
            let command = toEncrypted ? "martlet encrypt" : "martlet decrypt"
            fact = "\(path): \(command) was started in this directory and has not finished"
            advice = "\(command) \(store)   # continues it"
        }
        self = .encryption(code: mismatch.code, fact: fact, advice: advice)
    }
}
