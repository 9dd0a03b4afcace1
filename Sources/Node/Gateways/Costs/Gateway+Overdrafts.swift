/// Bounds how far one request overdraws the limits of its caller.
///
/// Costs are known only afterwards, and a few bytes can ask for minutes of work. So the calls of a
/// limited caller carry the work that is left to it, and a leader stops there.
///
/// - A batch pauses after each `Limits.workOfBatchSlice`, until its caller's debts are paid.
/// - A transaction cannot pause, because it holds its keys. It is refused.
///
/// One operation by itself is never stopped. It reads each record once, and its steps pause.
internal import API
internal import Base
internal import Commands
internal import Coordination
internal import Messages
internal import TokenRules
internal import Transactions

extension Gateway {
    /// Notes in the ledger how much work a new request of a caller with rates may cause.
    mutating func boundWork(of request: borrowing CommandRequest, _ context: ExchangeContext) {
        if request.commands.count > 1 {
            ledger.entries[context.bill.entry]?.pausesAt = UInt32(Limits.workOfBatchSlice)
        } else if let rate = context.caller?.terms.workPerSecond, request.commands[0].mayRepeatWork
        {
            let work = min(rate, UInt64(UInt32.max)) * Limits.overdraftSeconds
            ledger.entries[context.bill.entry]?.workMax = UInt32(
                clamping: max(work, Limits.overdraftWorkMin))
        }
    }

    /// The work that is left to the next prewrite of a transaction; 0 if it has no bound.
    func workLeft(on bill: Bill) -> UInt32 {
        guard let entry = ledger.entries[bill.entry], entry.workMax > 0 else { return 0 }
        return entry.work < entry.workMax ? entry.workMax - UInt32(entry.work) : 1
    }

    /// Returns true if the parcel has to wait for the limits of its caller, or has been refused.
    mutating func holdsBack(
        _ parcel: inout Parcel, of handle: CommandExchange.Handle, at now: Now,
        into effects: inout Effects
    ) -> Bool {
        if parcel.bill.isLimited, throttles(&parcel, of: handle, at: now.instant) { return true }
        // A range delete that has had its turn in the throttle would keep its place during a pause.
        if parcel.throttledReads > 0, ledger.entries[parcel.bill.entry]?.pausesAt != 0 {
            return false
        }
        guard pace(&parcel, of: handle, at: now.instant) else {
            endOverdrawn(handle, at: now, into: &effects)
            return true
        }
        guard parcel.notBefore > now.instant else { return false }
        if parcel.bill.paysForWrites { grant(&parcel, at: now.instant) }
        let held = deliveries.hold(parcel, at: now.instant, into: &effects)
        requests[handle]?.worker = .parcel(held)
        return true
    }

    /// Tells a parcel its bound, and when it may leave.
    /// - Returns: false if the debts of its caller outlast its deadline.
    mutating func pace(_ parcel: inout Parcel, of handle: CommandExchange.Handle, at now: Instant)
        -> Bool
    {
        guard let entry = ledger.entries[parcel.bill.entry] else { return true }
        parcel.workMax = entry.workMax
        // Only writes pause here. Reads are few at a time, and range reads wait in the throttle.
        guard entry.pausesAt > 0, parcel.commands[0].isWrite else { return true }
        if let paidAt = endOfPause(of: handle, at: now) {
            guard paidAt < parcel.deadline else { return false }
            parcel.notBefore = paidAt
        } else if entry.work < entry.pausesAt {
            parcel.workMax = entry.pausesAt - UInt32(entry.work)
            return true
        }
        parcel.workMax = UInt32(Limits.workOfBatchSlice)
        ledger.entries[parcel.bill.entry]?.pausesAt = UInt32(
            clamping: entry.work + UInt64(parcel.workMax))
        return true
    }

    /// When a batch that has used up its slice may go on; nil if it may at once.
    func endOfPause(of handle: CommandExchange.Handle, at now: Instant) -> Instant? {
        guard let context = requests[handle]?.context, let caller = context.caller,
            let entry = ledger.entries[context.bill.entry], entry.pausesAt > 0,
            entry.work >= entry.pausesAt
        else { return nil }
        return meter.endOfDebts(of: caller, at: now)
    }

    /// Ends a batch, or a part of one, without its remaining operations.
    mutating func endOverdrawn(
        _ handle: CommandExchange.Handle, at now: Now, into effects: inout Effects
    ) {
        guard var exchange = requests.remove(handle) else { return }
        exchange.batch.abandon(.limitsUsedUp)
        finish(exchange, at: now, into: &effects)
    }
}

extension Command {
    /// Whether the command needs a bound of work. The beginning of an open transaction does,
    /// because the transaction passes its bound on to the reads of its steps.
    fileprivate var mayRepeatWork: Bool {
        guard case .transaction(let work) = self else { return call?.kind == .begin }
        return work.mayRepeatReads
    }
}
