/// A fixed workload of unconditional writes that overloads a slow disk, to check the limit on
/// unsynced bytes exactly.
///
/// Random workloads cannot check it: they nearly always contain conditional writes, which may
/// exceed the limit after they have waited.
internal import Base
internal import Raw

package enum Overload {
    package static var options: WorldOptions {
        var options = WorldOptions(seed: 1)
        var shape = Shape()
        shape.clients = 0
        shape.keys = SimKeys.all.count
        shape.thinkMicroseconds = 10
        shape.syncMicroseconds = 50_000
        shape.unsyncedBytesLimit = 4_000
        shape.duration = .milliseconds(1)
        options.shape = shape
        options.script = (0..<10).map { client in
            (0..<20).map { step in
                let text = "o\(client)-\(step)"
                let padding = String(repeating: " ", count: 1_500)
                let key = SimKeys.all[(client + step) % SimKeys.all.count]
                return ScriptStep(.put(RawPut(key: key, value: Bytes((text + padding).utf8))))
            }
        }
        return options
    }
}
