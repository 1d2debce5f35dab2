/** A full state accepts commands again, in whatever way it was freed. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Prng from "synod/core/Prng"
import * as Network from "synod/network/Network"
import * as KeyValue from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import { Consensus, machine } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { going, quiet } from "../support.js"

const consensus = Raft.layer({ node: "a", nodes: ["a"], seed: 1, maxStateBytes: 20_000, maxCommandBytes: 2_000 }).pipe(
  Layer.provide([Network.layerMemory(), Storage.layerMemory])
)

/** Returns the number of commands that fit. */
const fill = <E extends { readonly _tag: string }>(add: (i: number) => Effect.Effect<unknown, E>) =>
  Effect.gen(function*() {
    let count = 0
    const error = yield* Effect.flip(Effect.forever(Effect.suspend(() => Effect.map(add(count), () => count++))))
    expect(error).toMatchObject({ reason: "Full" })
    return count
  })

describe("a full state", () => {
  it.effect("law: a store counts the keys that leases and transactions delete", () =>
    quiet(going(
      Effect.gen(function*() {
        const store = Context.get(yield* Layer.build(Layer.provide(KeyValue.layer, consensus)), KeyValue.KeyValue)
        const random = Prng.make(1)
        for (const how of ["revoke", "expire", "transact", "revoke", "transact"]) {
          const { lease } = yield* store.leases.grant(how === "expire" ? "5 seconds" : "1 hour")
          const value = "x".repeat(700 + random.below(1_000))
          const count = yield* fill((i) => store.transact({ success: [{ _tag: "Put", key: `k${i}`, value, lease }] }))
          expect(count * value.length).toBeGreaterThan(15_000)
          if (how === "revoke") yield* store.leases.revoke(lease)
          else if (how === "expire") yield* Effect.sleep("7 seconds")
          else {
            yield* store.transact({
              compare: [{ key: "k0", target: "version", value: 1 }],
              success: Array.from({ length: count }, (_, i) => ({ _tag: "Delete", key: `k${i}` })),
              failure: [{ _tag: "Put", key: "other", value: value.slice(0, 1_600) }]
            })
          }
          expect((yield* store.replica.status).sizes!.state.bytes, how).toBeLessThan(3_000)
        }
      }),
      50
    )))

  it.effect("a machine whose growth misses a removal is measured", () =>
    quiet(going(Effect.gen(function*() {
      const replica = yield* Context.get(yield* Layer.build(consensus), Consensus).replicate(machine("queue", {
        command: Schema.String,
        result: Schema.Void,
        state: Schema.Array(Schema.String),
        initial: [],
        apply: (all, text) => [text === "" ? [] : [...all, text], undefined],
        growth: (_, text) => text.length
      }))
      for (let round = 0; round < 3; round++) {
        expect(yield* fill(() => replica.propose("x".repeat(1_000)))).toBe(19)
        yield* replica.propose("")
      }
    }))))
})
