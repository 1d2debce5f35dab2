/** The log lines of a network about refused messages. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as TestClock from "effect/testing/TestClock"
import * as Ledger from "../../src/network/internal/channels/counters.js"

describe("what a network logs", () => {
  it.effect("each kind of refusal once for each peer, and messages for an unknown channel only if they continue", () => {
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => lines.push(String(message)))
    return Effect.gen(function*() {
      const ledger = yield* Ledger.make
      for (let i = 0; i < 3; i++) ledger.refuse("a", "malformed", "half a frame")
      assert.deepStrictEqual(lines, ["network: malformed (half a frame)"])
      const burst = () => {
        for (let i = 0; i < 200; i++) ledger.unknownChannel("a", "locks")
      }
      burst() // the node starts
      ledger.joined("locks")
      yield* TestClock.adjust("1 hour")
      burst() // the node stops
      assert.lengthOf(lines, 1)
      yield* TestClock.adjust("30 seconds")
      burst()
      assert.deepStrictEqual(lines.slice(1), ["network: unknown-channel (\"locks\")"])
      assert.deepStrictEqual(ledger.snapshot().dropped, { malformed: 3, "unknown-channel": 600 })
    }).pipe(Effect.provide(Logger.layer([logger])))
  })
})
