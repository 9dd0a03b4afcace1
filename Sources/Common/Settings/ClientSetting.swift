/// The settings of the client commands. They may be in the same file as the settings of a node,
/// which ignores them.

package enum ClientSetting: String, CaseIterable, Hashable, Sendable {
    /// The addresses of nodes.
    case url
    case timeout
    case tlsCA = "tls_ca"
    /// A node that joins a cluster reads this setting too.
    case tokenFile = "token_file"
    case archiveKeyFile = "archive_key_file"
    case s3Endpoint = "s3_endpoint"
    case s3Region = "s3_region"
    case s3CA = "s3_ca"
    case s3Insecure = "s3_insecure"
    case s3CredentialsFile = "s3_credentials_file"
    case s3Profile = "s3_profile"
    case s3CredentialProcess = "s3_credential_process"
    case s3Proxy = "s3_proxy"
    case s3SSE = "s3_sse"
    case s3SSEKMSKeyID = "s3_sse_kms_key_id"

    package var variable: String { SettingName.variablePrefix + rawValue.uppercased() }

    /// The value in the file, a list with commas; nil if the file does not contain it.
    package func text(in file: SettingsFile) -> String? {
        file.entries.first { $0.key == rawValue }?.value.text
    }
}
