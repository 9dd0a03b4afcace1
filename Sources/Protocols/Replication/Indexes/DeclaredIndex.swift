/// An index with its progress, as region 1 records it. See `records.proto`.
///
///     building ─┬───────────────────────────────────┬─▶ ready       any ─▶ removing ─▶ removed
///               └─ unique ─▶ enforcing ─▶ checking ─┴─▶ violated ─▶ checking, if declared again
package import Base
package import Transactions

package struct DeclaredIndex: Hashable, Sendable {
    /// The raw values are stored, and frozen.
    package enum Stage: UInt64, CaseIterable, Hashable, Sendable {
        case building
        /// All regions can answer probes, and begin to refuse new duplicates.
        case enforcing
        /// All regions refuse new duplicates, so one search finds all that remain.
        case checking
        case ready
        case violated
        case removing
        /// No region has an entry any more. The table drops such an index.
        case removed

        /// The name in responses and metrics.
        package var state: String {
            switch self {
            case .building, .enforcing, .checking: "building"
            case .ready: "ready"
            case .violated: "violated"
            case .removing, .removed: "removing"
            }
        }
    }

    package var definition: IndexDefinition
    package var stage = Stage.building
    /// The revision of the table at which the stage began.
    package var since: Timestamp
    /// An estimate of how much of the index is built. It never falls.
    package var builtPercent: UInt64 = 0
    /// Some of the keys that the last check has found.
    package var violations: [Key] = []
    package var fit = IndexFit()

    package init(_ definition: IndexDefinition) {
        self.definition = definition
        since = definition.id
    }

    package var id: Timestamp { definition.id }
    package var name: String { definition.name }

    /// Says how the rows do not fit the index, once it is built.
    package var warning: String? {
        stage == .ready || stage == .violated ? fit.warning(for: definition) : nil
    }

    /// What the regions should do with their sections.
    package var stageOfSections: IndexStage {
        switch stage {
        case .building: .maintained
        case .enforcing, .checking, .ready, .violated: definition.isUnique ? .enforced : .maintained
        case .removing, .removed: .removing
        }
    }

    package func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, bytes: definition.encoded)
            bytes.appendField(2, varint: stage.rawValue)
            bytes.appendField(3, varint: since.rawValue)
            bytes.appendField(4, varint: builtPercent)
            for key in violations { bytes.appendField(5, bytes: key.bytes) }
            if fit != IndexFit() { fit.append(6, to: &bytes) }
        }
    }

    package init(_ reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (encoded, number) = (Bytes(), UInt64.zero)
        since = .zero
        while let field = try reader.next() {
            switch field.number {
            case 1: encoded = try reader.copied(field)
            case 2: number = try reader.varint(field)
            case 3: since = try reader.version(field)
            case 4: builtPercent = min(100, try reader.varint(field))
            case 5: violations.append(Key(try reader.copied(field)))
            case 6: fit = try IndexFit(reader.message(field))
            default: try reader.skip(field)
            }
        }
        guard let known = Stage(rawValue: number) else {
            throw DecodeError(expected: "a known stage of an index", offset: reader.end)
        }
        stage = known
        definition = try IndexDefinition(decoding: encoded)
    }
}
