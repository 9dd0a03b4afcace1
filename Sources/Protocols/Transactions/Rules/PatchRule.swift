/// Patches of JSON values, and comparisons of their members.
///
/// A patch becomes an ordinary put where it is decided, so logs, watches and backups never see one.
/// `JSONPatches` has the function from value to value. This file adds the key, the expiry and the
/// limits.
package import Base
package import JSONPatches

extension Limits {
    /// Bytes of all values that the patches of one transaction produce. History without it: (1) a
    /// short request patches 1,000 values of 4 MiB, (2) no watch can pass its commit.
    package static let patchedBytes = 16 << 20
    /// A part with more gets no `minCommit`, so that its coordinator can still refuse the sum.
    static let patchedBytesPerAsyncPart = patchedBytes / partsPerAsyncCommit
    /// Bytes of JSON that are scanned in the time of one look.
    package static let scannedBytesPerLook = PatchWork.unitBytes
    /// The looks that the smallest patch needs.
    package static let looksOfSmallPatch = 2
}

package struct PatchWrite: Hashable, Sendable {
    package var key: Key
    package var patch: Patch
    /// Whether a missing key starts as `{}`. Only such a key gets the time to live.
    package var creates = false
    package var timeToLive: UInt64?
    package var returnsEntry = false
    package var returnsPrevious = false

    package init(_ key: Key, _ patch: Patch) { (self.key, self.patch) = (key, patch) }

    /// The new value with its expiry. Leaders and open transactions both use this rule.
    package func applied(
        to current: (value: Bytes, expiry: PendingWrites.Expiry)?, work: inout PatchWork,
        isWanted: (_ scannedBytes: Int) -> Bool
    ) throws(TransactionOutcome.Failure) -> (value: Bytes, expiry: PendingWrites.Expiry) {
        guard current != nil || creates else { throw .keyMissing(key) }
        do {
            let value = try patch.applied(
                to: current?.value ?? Bytes("{}".utf8), work: &work, isWanted: isWanted)
            return (value, current?.expiry ?? .init(timeToLive: timeToLive))
        } catch {
            throw .notPatched(error, key: key)
        }
    }
}

package struct PatchResult: Hashable, Sendable {
    /// The size of the new value, which counts towards `Limits.patchedBytes`.
    package var valueBytes: Int
    package var expiry: PendingWrites.Expiry
    /// The new value and the one before, if the request has asked for them.
    package var value: Bytes?
    package var previous: VersionedValue?

    package init(valueBytes: Int, expiry: PendingWrites.Expiry) {
        (self.valueBytes, self.expiry) = (valueBytes, expiry)
    }
}

extension TransactionOutcome {
    package var patchedBytes: Int {
        var sum = 0
        for case .patched(let result) in results { sum += result.valueBytes }
        for case .rowsChanged(let rows) in results { sum += rows.valueBytes }
        return sum
    }
}

extension Evaluation {
    mutating func patch(_ write: PatchWrite) throws(Interruption) -> OperationResult {
        let previous = try value(of: write.key)
        let new = try newValue(by: write, over: previous)
        writes.write(write.key, .put(new.value, new.expiry))
        var result = PatchResult(valueBytes: new.value.count, expiry: new.expiry)
        if write.returnsEntry { result.value = new.value }
        if write.returnsPrevious { result.previous = previous }
        return .patched(result)
    }

    /// Applies a patch within the limits of the transaction, and writes nothing.
    @inline(__always)
    mutating func newValue(
        by write: PatchWrite, over previous: VersionedValue?
    ) throws(Interruption) -> (value: Bytes, expiry: PendingWrites.Expiry) {
        let current = previous.map { ($0.value, expiry(of: write.key, $0)) }
        let new: (value: Bytes, expiry: PendingWrites.Expiry)
        do {
            new = try write.applied(to: current, work: &patchWork) { [reader] in reader.mayScan($0)
            }
        } catch {
            throw Interruption(error)
        }
        patchedBytes += new.value.count
        guard patchedBytes <= Limits.patchedBytes else {
            throw Interruption(.notPatched(PatchFailure(.commitTooLarge), key: write.key))
        }
        return new
    }

    mutating func holds(_ test: MemberTest, for value: Bytes?, of key: Key) throws(Interruption)
        -> Bool
    {
        do {
            return try test.holds(for: value, work: &patchWork) { [reader] in reader.mayScan($0) }
        } catch {
            throw Interruption(.notPatched(error, key: key))
        }
    }
}

extension VersionReader {
    fileprivate func mayScan(_ byteCount: Int) -> Bool {
        (0..<byteCount / Limits.scannedBytesPerLook).allSatisfy { _ in isWanted() }
    }
}

extension Interruption {
    fileprivate init(_ failure: TransactionOutcome.Failure) {
        if case .notPatched(let cause, _) = failure, cause.reason == .unwanted {
            self = .ruling(.unwanted)
        } else {
            self = .ruling(.failed(failure))
        }
    }
}
