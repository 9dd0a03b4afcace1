/// A host needs both kinds of units and their messages, and gets them with `import Node`.
@_exported public import Gateways
@_exported public import Messages
@_exported public import Shards
