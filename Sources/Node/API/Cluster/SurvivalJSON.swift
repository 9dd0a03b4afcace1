/// The member `survival` of `/v1/stores`.
internal import Base
internal import JSONBytes
internal import Placement
internal import Replication
internal import Transactions

extension JSONWriter {
    mutating func write(survivalOf health: ClusterHealth) {
        let (survival, protection) = (Survival(health), health.copies.protection)
        name("survival")
        beginObject()
        if let copies = survival.copies { member("fewest_copies", copies) }
        if let text = survival.fewerCopies { member("fewer_copies", text) }
        name("zones")
        beginArray()
        for zone in survival.zones { write(zone) }
        endArray()
        name("domains")
        beginArray()
        for domain in survival.otherDomains { write(domain) }
        endArray()
        if let archive = protection.archive { write(archive) }
        if let time = protection.backupSentAt { member("backup_sent_at", time.rfc3339) }
        name("warnings")
        beginArray()
        for warning in survival.warnings {
            beginObject()
            member("code", warning.code)
            member("detail", warning.fact)
            member("advice", warning.advice)
            endObject()
        }
        endArray()
        endObject()
    }

    private mutating func write(_ domain: Survival.Domain) {
        beginObject()
        if domain.label != FailureLevel.zone { member("label", domain.label) }
        member("name", domain.name)
        name("store_ids")
        beginArray()
        for store in domain.stores { string("\(store)") }
        endArray()
        if let mayFail = domain.mayFail { member("may_fail", mayFail) }
        endObject()
    }

    private mutating func write(_ archive: ArchiveReport) {
        name("archive")
        beginObject()
        member("state", archive.state.rawValue)
        if let newest = archive.restorable {
            member("restorable_at", newest.version.wall.rfc3339)
            member("age_seconds", Int(newest.age.components.seconds))
        }
        if let gap = archive.gap { member("gap_after", gap.version.wall.rfc3339) }
        if let isEncrypted = archive.writer.isEncrypted { member("encrypted", isEncrypted) }
        endObject()
    }
}
