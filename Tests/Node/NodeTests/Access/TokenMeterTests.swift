// The rates and the streams of a token, on one core and on two.
import API
import Base
import Node
import Testing
import TokenRules

@Suite struct TokenMeterTests {
    private func token(requests: UInt64? = nil, bytes: UInt64? = nil, streams: UInt64? = nil)
        -> Token
    {
        var terms = TokenTerms()
        (terms.requestsPerSecond, terms.bytesPerSecond, terms.streams) = (requests, bytes, streams)
        return .named("a", terms)
    }

    /// The seconds to wait; nil if the request passes.
    private func wait(
        _ meter: inout TokenMeter, _ token: Token, weight: Int = 1, bytes: Int = 0, at time: UInt64
    ) -> Int? {
        do throws(Problem) {
            try meter.admit(token, weight: weight, byteCount: bytes, at: accessTime(time).instant)
            return nil
        } catch {
            return error.retryAfter
        }
    }

    @Test func aBatchOverdrawsTheBucketAndIsPaidFor() {
        var meter = TokenMeter(cores: 1)
        let limited = token(requests: 10)
        #expect(wait(&meter, limited, weight: 45, at: 0) == nil)
        #expect(wait(&meter, limited, at: 0) == 4)
        #expect(wait(&meter, limited, at: 3_500) == 1)
        #expect(wait(&meter, limited, at: 3_501) == nil)
        #expect(wait(&meter, token(requests: 11), at: 3_501) == nil, "a new rate begins anew")
    }

    @Test func responsesCountAndNoSizeOverflows() {
        var meter = TokenMeter(cores: 1)
        let limited = token(bytes: 1)
        meter.charge(limited, byteCount: .max, at: accessTime(0).instant)
        #expect(wait(&meter, limited, at: 0) == 86_400)
    }

    /// Clients ask each core five times as often as the limit allows.
    @Test(arguments: [1, 2, 4]) func theCoresKeepTheRateTogether(cores: Int) {
        var meters = Array(repeating: TokenMeter(cores: cores), count: cores)
        let limited = token(requests: 200)
        var passed = 0
        for time in 0..<20_000 as Range<UInt64> {
            let now = accessTime(time).instant
            for core in meters.indices {
                if wait(&meters[core], limited, at: time) == nil { passed += 1 }
                guard meters[core].nextDeadline <= now,
                    let share = meters[core].share()
                else { continue }
                for other in meters.indices where other != core {
                    meters[other].take(share, at: now)
                }
            }
        }
        #expect((4_000...4_600).contains(passed))
    }

    @Test(arguments: [1, 200_000, 1 << 53] as [UInt64])
    func anAllowanceBeginsFullAndRefillsEvenly(rate: UInt64) {
        var meter = TokenMeter(cores: 1)
        let bucket = TokenUse.Bucket(token: 1, rate: rate, unit: .allowance)
        func room(afterHours hours: UInt64) -> Int {
            meter.room(in: bucket, at: accessTime(hours * 3_600_000).instant)
        }
        #expect(room(afterHours: 0) == rate)
        meter.spend(Int(rate), of: bucket, at: accessTime(0).instant)
        #expect([0, 6, 24, 48].map(room) == [0, Int(rate) / 4, Int(rate), Int(rate)])
    }

    @Test func onlyTheBeginningOfALongDebtIsSharedAtOnce() throws {
        var (one, other) = (TokenMeter(cores: 2), TokenMeter(cores: 2))
        let (limited, now) = (token(bytes: 1_000), accessTime(0).instant)
        one.charge(limited, byteCount: 1_050, at: now)
        #expect(one.nextDeadline == now + Limits.tokenUsePause)
        one.charge(limited, byteCount: 5_000, at: now)
        #expect(one.nextDeadline == now)
        let share = one.share()
        other.take(try #require(share), at: now)
        #expect(wait(&other, limited, at: 0) == 5)
        one.charge(limited, byteCount: 5_000, at: now)
        #expect(one.nextDeadline == now + Limits.tokenUsePause)
    }

    @Test func theOtherCoresLearnWhatIsReservedAndReturned() throws {
        var (one, other) = (TokenMeter(cores: 2), TokenMeter(cores: 2))
        let bucket = TokenUse.Bucket(token: 1, rate: 86_400, unit: .allowance)
        let now = accessTime(0).instant
        func roomOfOther(after spent: Int) throws -> Int {
            one.spend(spent, of: bucket, at: now)
            #expect(one.nextDeadline == now, "a large write is shared without a pause")
            let share = one.share()
            other.take(try #require(share), at: now)
            return other.room(in: bucket, at: now)
        }
        #expect(try [80_000, -30_000].map(roomOfOther) == [6_400, 36_400])
    }

    @Test func streamsCountOnAllCoresUntilTheyEnd() throws {
        var (one, other) = (TokenMeter(cores: 2), TokenMeter(cores: 2))
        let (limited, now) = (token(streams: 2), accessTime(0).instant)
        func opens(_ meter: inout TokenMeter) -> Bool {
            (try? meter.openStream(of: limited, at: now)) != nil
        }
        func share() throws {
            let share = one.share()
            other.take(try #require(share), at: now)
        }
        #expect([opens(&one), opens(&one), opens(&one)] == [true, true, false])
        try share()
        #expect(opens(&other) == false)
        #expect(one.nextDeadline == .distantFuture, "open streams cause no further work")
        one.closeStream(of: limited.id, at: now)
        #expect(one.nextDeadline == now + Limits.tokenUsePause)
        try share()
        #expect([opens(&other), opens(&other)] == [true, false])
    }
}
