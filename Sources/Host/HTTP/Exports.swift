/// A program that serves also needs TLS and the client, and gets them with `import HTTP`.
@_exported public import HTTPCore
