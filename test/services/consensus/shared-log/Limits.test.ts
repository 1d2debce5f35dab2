/** A replica keeps to the limits that its engine declares. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Deterministic from "synod/lab/testing/Deterministic"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import * as SharedLog from "synod/services/consensus/SharedLog"
import * as KeyValue from "synod/services/KeyValue"
import * as LogConsensus from "synod/services/LogConsensus"

it.live.each([1, 2])(
  "law: no append has more entries than the engine allows: %i",
  (appendEntries) =>
    Effect.gen(function*() {
      const engine = MemoryLog.make({ limits: { appendEntries }, faults: { delay: 20 } })
      const { open } = engine.connect("a")
      const lengths: Array<number> = []
      const observed = (log: SharedLog.Log): SharedLog.Log => ({
        ...log,
        append: (entries) => (lengths.push(entries.length), log.append(entries))
      })
      const service = { engine: "test", open: (name: string) => Effect.map(open(name), observed) }
      const store = KeyValue.layer.pipe(
        Layer.provide(LogConsensus.layer({ node: "a", cluster: "test", maxInflight: 8 })),
        Layer.provide(Layer.succeed(SharedLog.SharedLog, service))
      )
      const puts = Effect.forEach(Array(12).keys(), (i) => Effect.delay(KeyValue.put(`${i}`, "x"), i), {
        concurrency: "unbounded"
      })
      const { exit } = yield* Deterministic.run(
        Effect.provide(Effect.andThen(Effect.andThen(KeyValue.put("first", "x"), puts), KeyValue.get("11")), store)
      )
      expect(yield* exit).toEqual(Option.some("x"))
      expect(Math.max(...lengths)).toBe(appendEntries)
    })
)
