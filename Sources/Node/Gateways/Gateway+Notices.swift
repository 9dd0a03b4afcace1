/// Passes what other units of the node tell a gateway to the part that it concerns.
internal import Base
internal import Coordination
internal import DequeModule
internal import Messages
internal import TokenRules

extension Gateway {
    mutating func receive(
        _ notice: GatewayNotice, fromCore core: Int, at now: Now, into effects: inout Effects
    ) {
        switch notice {
        case .leader(let place): follow(place, at: now, into: &effects)
        case .region(let notice): follow(notice, at: now, into: &effects)
        case .located(let locations): follow(locations, at: now, into: &effects)
        case .zones(let zones): routing.learn(zones: zones)
        case .caughtUp: health.note(.caughtUp)
        case .drained(let isDrained): health.note(.drained(isDrained))
        case .slowDisk(let isSlow): health.note(.slowDisk(isSlow))
        case .hungDisk(let isHung): health.note(.hungDisk(isHung))
        case .writesStopped(let areStopped): health.note(.writesStopped(areStopped))
        case .time(let told): follow(told, at: now)
        case .upgraded: isUpgraded = true
        case .indexes(let table): stepIndexes(.changed(table), at: now, into: &effects)
        case .overdueLock(let lock, let primary):
            resolve(lock, primary: primary, at: now, into: &effects)
        case .returned(let notice): finish(returned: notice, at: now, into: &effects)
        case .overdueIntent(let intent): resolve(intent, at: now, into: &effects)
        case .oracle(let call): askOracle(call, at: now, into: &effects)
        case .tokens(let copy): adopt(copy, at: now, into: &effects)
        case .tokenAnswer(let ticket, let answer):
            finishChange(ticket, answer, at: now, into: &effects)
        case .tokensUsed(let share): meter.take(share, at: now.instant)
        case .gateway(let message): receive(message, fromCore: core, at: now, into: &effects)
        case .moreWork:
            watchWork.isContinuing = false
            watchWork.isWanted = true
        }
    }

    func tell(_ core: Int, _ notice: GatewayNotice, into effects: inout Effects) {
        let gateway = UnitAddress(core: core, unit: .gateway)
        effects.append(.send(Envelope(from: address, to: gateway, body: .toGateway(notice))))
    }
}
