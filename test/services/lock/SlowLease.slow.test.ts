/** A lease is renewed a third of its time after the last request was sent, however late the answer came. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as TestClock from "effect/testing/TestClock"
import { hold } from "../../../src/server/client/internal/lease.js"
import type { Members } from "../../../src/server/client/internal/members.js"
import { campaign } from "../../../src/services/consensus/internal/shared-log/lease.js"

/** Whether a lease of three seconds is lost within ten. */
const isLost = (lease: Effect.Effect<{ readonly lost: Effect.Effect<void> }, unknown, Scope.Scope>) =>
  Effect.gen(function*() {
    const waiting = yield* Effect.forkChild(Effect.flatMap(lease, ({ lost }) => lost))
    for (let i = 0; i < 100; i++) yield* TestClock.adjust(100)
    return waiting.pollUnsafe() !== undefined
  })

it.effect("a leadership that was granted late is kept, unless its time is over", () =>
  Effect.gen(function*() {
    const grantedAfter = (millis: number) =>
      campaign({
        millis: 3_000,
        acquire: Effect.delay(Effect.succeed(1), millis),
        renew: () => Effect.succeed(true),
        release: () => Effect.void
      })
    expect([yield* isLost(grantedAfter(2_000)), yield* isLost(grantedAfter(2_800))]).toEqual([false, true])
  }))

it.effect("a leadership is kept if each renewal takes more than a third of its time", () =>
  Effect.gen(function*() {
    const renew = () => Effect.delay(Effect.succeed(true), 1_200)
    const lease = { millis: 3_000, acquire: Effect.succeed(1), renew, release: () => Effect.void }
    expect(yield* isLost(campaign(lease))).toBe(false)
  }))

it.effect("a lease of a client that was granted late is kept, unless the renewal is late too", () =>
  Effect.gen(function*() {
    const renewedAfter = (millis: number) => {
      const keys = {
        grantLease: () => Effect.delay(Effect.succeed({ lease: 1 }), 2_000),
        keepAlive: () => Effect.sleep(millis),
        revokeLease: () => Effect.void
      }
      const ask = (request) => Effect.suspend(() => request({ api: { keys } }))
      return hold({ ask, askForChange: ask } as unknown as Members, 3)
    }
    expect([yield* isLost(renewedAfter(100)), yield* isLost(renewedAfter(1_000))]).toEqual([false, true])
  }))
