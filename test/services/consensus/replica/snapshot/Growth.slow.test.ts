/** Short commands that add much to a state. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Prng from "synod/core/Prng"
import * as Network from "synod/network/Network"
import * as Raft from "synod/services/Raft"
import { Consensus, machine } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { going, quiet } from "../../../support.js"

const limit = 65_536

const texts = Effect.gen(function*() {
  const layer = Raft.layer({ node: "a", nodes: ["a"], seed: 1, maxStateBytes: limit, maxCommandBytes: 1_000 })
  const built = yield* Layer.build(Layer.provide(layer, [Network.layerMemory(), Storage.layerMemory]))
  return yield* Context.get(built, Consensus).replicate(machine("texts", {
    command: Schema.Int,
    result: Schema.Void,
    state: Schema.Array(Schema.String),
    initial: [],
    apply: (all, length) => [length === 0 ? [] : [...all, "x".repeat(length)], undefined],
    growth: (_, length) => length === 0 ? 0 : length + 2
  }))
})

describe("a machine with `growth`", () => {
  it.effect.each([1, 7, 200])(
    "law: it fills its limit and no more, with %i commands at once",
    (concurrency) =>
      quiet(going(Effect.gen(function*() {
        const replica = yield* texts
        const random = Prng.make(concurrency)
        for (let round = 0; round < 2; round++) {
          const lengths = Array.from({ length: 200 }, () => 100 + random.below(1_900))
          const [, refusals] = yield* Effect.partition(lengths, (length) => replica.propose(length), { concurrency })
          for (const refusal of refusals) expect(refusal).toMatchObject({ reason: "Full" })
          const bytes = yield* replica.read((all) => all.join("").length)
          expect(bytes).toBeLessThanOrEqual(limit)
          expect(bytes).toBeGreaterThan(0.9 * limit)
          expect((yield* replica.status).sizes!.state.bytes).toBeGreaterThanOrEqual(bytes)
          yield* replica.propose(0)
          yield* Effect.ignore(replica.propose(limit)) // a refusal starts a measurement
          yield* Effect.sleep("1 second")
        }
      })))
  )

  it.effect("an empty state refuses a command that adds more than the limit", () =>
    quiet(going(Effect.gen(function*() {
      const replica = yield* texts
      yield* replica.read(() => 0)
      expect(yield* Effect.flip(replica.propose(100_000))).toMatchObject({
        reason: "Full",
        detail: expect.stringContaining("add 100002")
      })
    }))))
})
